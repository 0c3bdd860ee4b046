//! A driver for kube-leader-election, which leaves the loop to the application. As in its README, an error ends the process.
use kube_leader_election::{LeaseLock, LeaseLockParams, LeaseLockResult};
use std::{env::var, error::Error, time::Duration};
use tokio::signal::unix::{SignalKind, signal};

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let mut termination = signal(SignalKind::terminate())?;
    let retry_period = Duration::from_secs(var("ELECTOR_RETRY")?.parse()?);
    let parameters = LeaseLockParams {
        holder_id: var("ELECTOR_ID")?,
        lease_name: var("ELECTOR_NAME")?,
        lease_ttl: Duration::from_secs(var("ELECTOR_LEASE")?.parse()?),
    };
    let lock = LeaseLock::new(kube::Client::try_default().await?, &var("ELECTOR_NAMESPACE")?, parameters);
    let mut is_leader = false;
    let mut delay = Duration::ZERO;
    loop {
        let attempt = async {
            tokio::time::sleep(delay).await;
            lock.try_acquire_or_renew().await
        };
        let result = tokio::select! {
            result = attempt => result?,
            _ = termination.recv() => break,
        };
        if is_leader != matches!(result, LeaseLockResult::Acquired(_)) {
            is_leader = !is_leader;
            println!("{}", if is_leader { "LEADING" } else { "STOPPED" });
        }
        delay = retry_period;
    }
    if is_leader {
        println!("STOPPED");
        lock.step_down().await?;
    }
    Ok(())
}
