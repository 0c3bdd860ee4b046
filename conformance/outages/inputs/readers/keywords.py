"""The keywords of HAProxy and keepalived, including those that decide no time and are not read.

Any other word may be a misspelling of one that does, so the readers note it as a gap. The lists follow HAProxy's
doc/configuration.txt and keepalived.conf(5), and also have keywords that only earlier or later versions know.
"""


def _split(words: str) -> frozenset[str]:
    return frozenset(words.split())


# ---- HAProxy

PROXY_SECTIONS = _split("defaults frontend backend listen")
SECTIONS = PROXY_SECTIONS | _split(
    "global resolvers peers userlist ring cache program mailers http-errors log-forward log-profile fcgi-app crt-store traces "
    "acme"
)
OF_PROXIES = _split(
    "acl appsession backlog balance bind bind-process block capture clitcpka-cnt clitcpka-idle clitcpka-intvl clitimeout "
    "compression contimeout cookie crt declare default-server default_backend description disabled dispatch dynamic-cookie-key "
    "email-alert enabled error-log-format errorfile errorfiles errorloc errorloc302 errorloc303 external-check filter "
    "force-persist fullconn grace guid hash-balance-factor hash-preserve-affinity hash-type http-after-response http-check "
    "http-error http-request http-response http-reuse http-send-name-header id ignore-persist load-server-state-from-file log "
    "log-format log-format-sd log-steps log-tag max-keep-alive-queue max-session-srv-conns maxconn mode monitor monitor-net "
    "monitor-uri option persist quic-initial rate-limit redirect redisp redispatch retries retry-on server "
    "server-state-file-name server-template source srvtcpka-cnt srvtcpka-idle srvtcpka-intvl srvtimeout ssl-f-use stats stick "
    "stick-table tcp-check tcp-request tcp-response timeout transparent unique-id-format unique-id-header use-fcgi-app "
    "use-server use_backend reqadd reqallow reqdel reqdeny reqiallow reqidel reqideny reqipass reqirep reqitarpit reqpass reqrep "
    "reqtarpit rspadd rspdel rspdeny rspidel rspideny rspirep rsprep"
)
ONLY_OF_PROXIES = _split("bind default-server default_backend http-check option retries server timeout use_backend")
"""In `global`, these show that the heading of their section is lost."""
SECOND_WORDS = {
    "timeout": _split(
        "check client client-fin client-hs clitimeout connect contimeout http-keep-alive http-request queue server server-fin "
        "srvtimeout tarpit tunnel"
    ),
    "mode": _split("tcp http health log spop"),
    "http-check": _split("comment connect disable-on-404 expect send send-state set-var set-var-fmt unset-var"),
    "option": _split(
        "abortonclose accept-invalid-http-request accept-invalid-http-response accept-unsafe-violations-in-http-request "
        "accept-unsafe-violations-in-http-response allbackups checkcache clitcpka contstats disable-h2-upgrade dontlog-normal "
        "dontlognull external-check forceclose forwarded forwardfor h1-case-adjust-bogus-client h1-case-adjust-bogus-server "
        "http-buffer-request http-drop-request-trailers http-drop-response-trailers http-ignore-probes http-keep-alive "
        "http-no-delay http-pretend-keepalive http-restrict-req-hdr-names http-server-close http-tunnel http-use-htx "
        "http-use-proxy-header http_proxy httpchk httpclose httplog httpslog idle-close-on-response independent-streams "
        "ldap-check log-health-checks log-separate-errors logasap mysql-check nolinger originalto persist pgsql-check "
        "prefer-last-server redis-check redispatch smtpchk socket-stats splice-auto splice-request splice-response spop-check "
        "srvtcpka ssl-hello-chk tcp-check tcp-smart-accept tcp-smart-connect tcpka tcplog transparent independant-streams"
    ),
}
SERVER_SWITCHES = _split(
    "agent-check allow-0rtt backup check check-reuse-pool check-send-proxy check-sni-auto check-ssl check-via-socks4 disabled "
    "enabled force-sslv3 force-tlsv10 force-tlsv11 force-tlsv12 force-tlsv13 non-stick renegotiate send-proxy send-proxy-v2 "
    "send-proxy-v2-ssl send-proxy-v2-ssl-cn sni-auto ssl ssl-reuse sslv3 stick strict-maxconn tfo tls-tickets tlsv10 tlsv11 "
    "tlsv12 tlsv13 no-verifyhost"
)
"""Most of them may also have the prefix `no-`."""
SERVER_OPTIONS = _split(
    "addr agent-addr agent-inter agent-port alpn ca-file cc check-alpn check-pool-conn-name check-proto check-sni "
    "ciphers ciphersuites client-sigalgs cookie crl-file crt curves downinter error-limit fall fastinter guid hash-key id "
    "idle-ping init-addr init-state inter interface ktls log-bufsize log-proto max-reuse maxconn maxqueue minconn namespace npn "
    "observe on-error on-marked-down on-marked-up pool-conn-name pool-low-conn pool-max-conn pool-purge-delay port proto "
    "proxy-v2-options redir resolve-net resolve-opts resolve-prefer resolvers rise set-proxy-v2-tlv-fmt shard sigalgs slowstart "
    "sni socks4 source ssl-max-ver ssl-min-ver tcp-md5sig tcp-ut track usesrc verify verifyhost weight ws"
)
"""Each takes one value."""

# ---- keepalived

INCLUDES = _split("include includer includem includew includeb includea")
TOP_LEVEL = _split(
    "bfd_instance child_wait_time garp_group global_defs instance interface_up_down_delays linkbeat_interfaces "
    "linkbeat_use_polling namespace_with_ipsets net_namespace net_namespace_ipvs SSL static_ipaddress static_routes static_rules "
    "track_file track_group use_pid_dir virtual_server virtual_server_group vrrp_instance vrrp_script vrrp_sync_group "
    "vrrp_track_file vrrp_track_process"
)
_OF_CHECKS = "alpha connect_timeout delay_before_retry delay_loop nb_get_retry retry warmup"
_OF_SERVERS = f"{_OF_CHECKS} inhibit_on_failure lvs_method lb_kind smtp_alert snmp_name virtualhost"
_OF_CONNECTIONS = f"{_OF_CHECKS} bind_if bind_port bindto connect_ip connect_port fwmark log_all_failures"
_OF_HTTP = _split(f"{_OF_CONNECTIONS} enable_sni fast_recovery http_protocol tls_compliant url virtualhost")
BLOCKS = {
    "vrrp_script": _split("fall init_fail interval rise script timeout user weight"),
    "vrrp_track_process": _split("delay fork_delay full_command param_match process quorum quorum_max terminate_delay weight"),
    "vrrp_instance": _split(
        "accept advert_int authentication check_unicast_src debug dont_track_primary down_timer_adverts garp_extra_if "
        "garp_lower_prio_delay garp_lower_prio_repeat garp_master_delay garp_master_refresh garp_master_refresh_repeat "
        "garp_master_repeat higher_prio_send_advert interface kernel_rx_buf_size linkbeat_use_polling lower_prio_no_advert "
        "lvs_sync_daemon_interface mcast_dst_ip mcast_src_ip native_ipv6 no_accept no_virtual_ipaddress nopreempt notify "
        "notify_backup notify_deleted notify_fault notify_master notify_master_rx_lower_pri notify_priority_changes notify_stop "
        "old_unicast_checksum owner_ignore_adverts preempt preempt_delay priority promote_secondaries skip_check_adv_addr "
        "smtp_alert state strict_mode thread_timer_expired track_bfd track_file track_interface track_process track_script "
        "track_src_ip unicast_fault_no_peer unicast_peer unicast_src_ip unicast_ttl use_ipvlan use_vmac use_vmac_addr "
        "v3_checksum_as_v2 version virtual_ipaddress virtual_ipaddress_excluded virtual_router_id virtual_routes virtual_rules "
        "vmac_xmit_base vrf"
    ),
    "virtual_server": _split(
        f"{_OF_SERVERS} flag-1 flag-2 flag-3 ha_suspend hashed hysteresis ip_family lb_algo lvs_sched mh-fallback mh-port "
        "nat_mask omega ops persistence_engine persistence_granularity persistence_timeout protocol quorum quorum_down quorum_up "
        "real_server sh-fallback sh-port sorry_server sorry_server_inhibit sorry_server_lvs_method"
    ),
    "real_server": _split(
        f"{_OF_SERVERS} lthreshold notify_down notify_up uthreshold weight BFD_CHECK DNS_CHECK FILE_CHECK HTTP_GET MISC_CHECK "
        "PING_CHECK SMTP_CHECK SSL_GET TCP_CHECK UDP_CHECK"
    ),
    "TCP_CHECK": _split(_OF_CONNECTIONS),
    "HTTP_GET": _OF_HTTP,
    "SSL_GET": _OF_HTTP,
    "url": _split(
        "digest path regex regex_max_offset regex_min_offset regex_no_match regex_options regex_stack status_code tls_compliant "
        "virtualhost"
    ),
}
"""The keywords inside each block that is read. Other blocks list addresses or names."""
READ_GLOBALS = ("vrrp_version", "vrrp_garp_master_delay")
"""Of the many keywords of `global_defs`, only these are read."""
