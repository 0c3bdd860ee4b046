//! A driver for kube-lease-manager, in the mode that its README calls fully automated. It has no renew deadline.
use kube_lease_manager::LeaseManagerBuilder;
use std::{env::var, error::Error};
use tokio::signal::unix::{SignalKind, signal};

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let duration: u64 = var("ELECTOR_LEASE")?.parse()?;
    let retry_period: u64 = var("ELECTOR_RETRY")?.parse()?;
    let manager = LeaseManagerBuilder::new(kube::Client::try_default().await?, var("ELECTOR_NAME")?)
        .with_namespace(var("ELECTOR_NAMESPACE")?)
        .with_identity(var("ELECTOR_ID")?)
        .with_duration(duration)
        .with_grace(duration - retry_period) // It renews this long before the Lease expires.
        .build()
        .await?;
    let mut termination = signal(SignalKind::terminate())?;
    let (mut is_leader, task) = manager.watch().await;
    loop {
        tokio::select! {
            change = is_leader.changed() => change?,
            _ = termination.recv() => break,
        }
        println!("{}", if *is_leader.borrow_and_update() { "LEADING" } else { "STOPPED" });
    }
    println!("STOPPED");
    drop(is_leader); // The task then releases the Lease.
    task.await??;
    Ok(())
}
