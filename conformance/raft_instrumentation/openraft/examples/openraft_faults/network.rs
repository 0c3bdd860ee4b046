//! A network that delays and loses messages, and has two sides that cannot reach each other.

use std::collections::BTreeMap;
use std::error::Error;
use std::future::Future;
use std::sync::{Arc, Mutex};

use openraft::error::{InstallSnapshotError, NetworkError, RPCError, RaftError};
use openraft::network::RPCOption;
use openraft::raft::*;
use openraft::{AnyError, EmptyNode, RaftNetwork, RaftNetworkFactory};

use crate::storage::Process;
use crate::{NODES, Types, pause};

type Called<T, E = RaftError<u64>> = Result<T, RPCError<u64, EmptyNode, E>>;

#[derive(Default)]
pub struct Network {
    pub nodes: BTreeMap<u64, (Raft<Types>, Process)>,
    pub is_cut_off: [bool; NODES as usize],
    pub is_lossless: bool,
}

/// The end of the network that belongs to one process.
#[derive(Clone)]
pub struct Port {
    pub id: u64,
    pub process: Process,
    pub network: Arc<Mutex<Network>>,
}

pub struct Connection {
    port: Port,
    target: u64,
}

impl RaftNetworkFactory<Types> for Port {
    type Network = Connection;

    async fn new_client(&mut self, target: u64, _: &EmptyNode) -> Connection {
        Connection { port: self.clone(), target }
    }
}

impl Connection {
    /// Takes the time of one message, and returns None if it is lost.
    async fn carry(&self, sender: &Process) -> Option<()> {
        let is_sent = sender.is_running();
        pause(30).await;
        let network = self.port.network.lock().unwrap();
        let is_connected = network.is_cut_off[self.port.id as usize] == network.is_cut_off[self.target as usize];
        (is_sent && is_connected && (network.is_lossless || fastrand::u8(..12) > 0)).then_some(())
    }

    async fn call<T, E: Error, F>(&self, handle: impl FnOnce(Raft<Types>) -> F) -> Called<T, E>
    where
        F: Future<Output = Result<T, E>>,
    {
        let exchange = async {
            self.carry(&self.port.process).await?;
            let (raft, process) = self.port.network.lock().unwrap().nodes.get(&self.target)?.clone();
            let response = handle(raft).await.ok()?;
            self.carry(&process).await.map(|()| response)
        };
        if let Some(response) = exchange.await {
            return Ok(response);
        }
        pause(200).await;
        Err(NetworkError::new(&AnyError::error("no response")).into())
    }
}

impl RaftNetwork<Types> for Connection {
    async fn append_entries(&mut self, request: AppendEntriesRequest<Types>, _: RPCOption) -> Called<AppendEntriesResponse<u64>> {
        self.call(|raft| async move { raft.append_entries(request).await }).await
    }

    async fn vote(&mut self, request: VoteRequest<u64>, _: RPCOption) -> Called<VoteResponse<u64>> {
        self.call(|raft| async move { raft.vote(request).await }).await
    }

    async fn install_snapshot(
        &mut self,
        request: InstallSnapshotRequest<Types>,
        _: RPCOption,
    ) -> Called<InstallSnapshotResponse<u64>, RaftError<u64, InstallSnapshotError>> {
        self.call(|raft| async move { raft.install_snapshot(request).await }).await
    }
}
