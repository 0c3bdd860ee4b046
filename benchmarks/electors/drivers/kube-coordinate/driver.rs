//! A driver for kube-coordinate, which follows its channel of states. The library renews once per renew deadline.
use kube_coordinate::{Config, LeaderElector};
use std::{env::var, error::Error, time::Duration};
use tokio::signal::unix::{SignalKind, signal};

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let mut termination = signal(SignalKind::terminate())?;
    let config = Config::default()
        .name(&var("ELECTOR_NAME")?)
        .namespace(&var("ELECTOR_NAMESPACE")?)
        .identity(&var("ELECTOR_ID")?)
        .manager("driver")
        .lease_duration(Duration::from_secs(var("ELECTOR_LEASE")?.parse()?))
        .renew_deadline(Duration::from_secs(var("ELECTOR_RENEW")?.parse()?))
        .retry_period(Duration::from_secs(var("ELECTOR_RETRY")?.parse()?));
    let elector = LeaderElector::spawn(config, kube::Client::try_default().await?)?;
    let mut states = elector.state();
    let mut is_leader = false;
    loop {
        if is_leader != states.borrow_and_update().is_leader() {
            is_leader = !is_leader;
            println!("{}", if is_leader { "LEADING" } else { "STOPPED" });
        }
        tokio::select! {
            change = states.changed() => change?,
            _ = termination.recv() => break,
        }
    }
    println!("STOPPED");
    Ok(elector.shutdown().await?)
}
