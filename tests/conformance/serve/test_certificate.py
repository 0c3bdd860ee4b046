"""The generated certificate is one that strict clients accept."""

from datetime import UTC, datetime

from cryptography import x509

from kubeproof.conformance.serve.credentials import generate_certificate


def test_the_certificate_is_not_that_of_a_ca():
    """rustls rejects such a server, and strict OpenSSL rejects keyCertSign outside a CA."""
    extensions = x509.load_pem_x509_certificate(generate_certificate("127.0.0.1", datetime.now(UTC)).certificate).extensions
    assert not extensions.get_extension_for_class(x509.BasicConstraints).value.ca
    assert not extensions.get_extension_for_class(x509.KeyUsage).value.key_cert_sign
