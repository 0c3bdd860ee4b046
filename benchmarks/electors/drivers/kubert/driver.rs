//! A driver for the LeaseManager of kubert. The application creates the Lease, and works while the claim is current for it.
use k8s_openapi::api::coordination::v1::Lease;
use kubert::lease::{ClaimParams, LeaseManager};
use std::{env::var, error::Error, time::Duration};
use tokio::signal::unix::{SignalKind, signal};

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let identity = var("ELECTOR_ID")?;
    let lease_duration = Duration::from_secs(var("ELECTOR_LEASE")?.parse()?);
    let renew_grace_period = lease_duration - Duration::from_secs(var("ELECTOR_RETRY")?.parse()?);
    let leases = kube::Api::<Lease>::namespaced(kube::Client::try_default().await?, &var("ELECTOR_NAMESPACE")?);
    let mut empty = Lease::default();
    empty.metadata.name = Some(var("ELECTOR_NAME")?);
    // This fails if the Lease exists. If it fails for another reason, so does `init`.
    let _ = tokio::time::timeout(renew_grace_period, leases.create(&Default::default(), &empty)).await;
    let manager = LeaseManager::init(leases, var("ELECTOR_NAME")?).await?;
    let (mut claims, task) = manager.spawn(&identity, ClaimParams { lease_duration, renew_grace_period }).await?;
    let mut termination = signal(SignalKind::terminate())?;
    let mut is_leader = false;
    loop {
        let claim = claims.borrow_and_update().clone();
        if is_leader != claim.is_current_for(&identity) {
            is_leader = !is_leader;
            println!("{}", if is_leader { "LEADING" } else { "STOPPED" });
        }
        tokio::select! {
            change = claims.changed() => change?,
            _ = claim.expire(), if is_leader => {}
            _ = termination.recv() => break,
        }
    }
    println!("STOPPED");
    drop(claims); // The task then releases the Lease.
    Ok(task.await??)
}
