//! Runs the command with which a user checks the temporary cluster.

use std::os::unix::process::ExitStatusExt;
use std::process::{Child, Command};
use std::time::{Duration, Instant};

use klamm_operations::Fault;
use rustix::process::{Pid, Signal, kill_process};

use super::node::{Addresses, CHECK_INTERVAL};
use crate::exit::{Done, Exit};
use crate::output::Format;

/// The time between SIGTERM and SIGKILL.
const STOP_TIMEOUT: Duration = Duration::from_secs(5);
/// As in a shell, the status of a process that a signal has ended is this plus the number of the signal.
const SIGNAL_STATUS: i32 = 128;

/// Ends with the status of the command. Dropping the future stops the command.
pub async fn run(program: &str, arguments: &[String], addresses: &Addresses, format: Format) -> Done {
    let mut command = Command::new(program);
    command.args(arguments);
    command.env("KLAMM_BOOTSTRAP", &addresses.bootstrap_server).env("KLAMM_REGISTRY", &addresses.registry);
    // These belong to another cluster.
    command.env_remove("KLAMM_PROFILE").env_remove("KLAMM_CONNECT_URL");
    if format == Format::Json {
        // Standard output stays one document.
        command.stdout(std::io::stderr());
    }
    let process =
        command.spawn().map_err(|error| Fault::invalid(format!("cannot run {program}: {error}")))?;
    let mut running = Running(process);
    loop {
        match running.0.try_wait()? {
            Some(status) if status.success() => return Ok(()),
            Some(status) => {
                let code = status.code().unwrap_or(SIGNAL_STATUS + status.signal().unwrap_or_default());
                return Err(Exit::Status(u8::try_from(code).unwrap_or(u8::MAX)));
            }
            None => tokio::time::sleep(CHECK_INTERVAL).await,
        }
    }
}

struct Running(Child);

impl Drop for Running {
    fn drop(&mut self) {
        // The id of a process that has ended may belong to another one.
        if !matches!(self.0.try_wait(), Ok(None)) {
            return;
        }
        let _ = kill_process(Pid::from_child(&self.0), Signal::TERM);
        let began = Instant::now();
        while matches!(self.0.try_wait(), Ok(None)) && began.elapsed() < STOP_TIMEOUT {
            std::thread::sleep(CHECK_INTERVAL);
        }
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}
