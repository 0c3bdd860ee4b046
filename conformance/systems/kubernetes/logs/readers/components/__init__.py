"""The ordinary logs of etcd, hashicorp/raft and client-go's leader election, and the little that they can prove."""
