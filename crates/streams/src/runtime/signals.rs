//! The calls of [`Streams`] that wait for SIGTERM and SIGINT. No other call installs a signal handler.

use std::io;

use super::streams::Streams;
use crate::error::{Error, ErrorKind, Result};

impl Streams {
    /// Runs until the process gets SIGTERM or SIGINT, or the instance fails, and then closes it.
    ///
    /// From this call on, the two signals no longer end the process by themselves. A program that handles
    /// signals itself calls [`Streams::run_until`] instead.
    ///
    /// # Errors
    /// As [`Streams::close`] and [`Streams::terminated`].
    pub async fn run(self) -> Result<()> {
        let terminated = self.terminated().await;
        self.close().await?;
        terminated
    }

    /// Waits as [`Streams::run`] does, but leaves the handle to the program, which then closes it.
    ///
    /// # Errors
    /// The system has refused the signal handlers.
    ///
    /// ```
    /// # async fn answer_queries(_: &klamm_streams::Streams) {}
    /// # async fn example(streams: klamm_streams::Streams) -> klamm_streams::Result<()> {
    /// tokio::select! {
    ///     terminated = streams.terminated() => terminated?,
    ///     () = answer_queries(&streams) => {}
    /// }
    /// streams.close().await?;
    /// # Ok(()) }
    /// ```
    pub async fn terminated(&self) -> Result<()> {
        let refused = |cause| Error::new(ErrorKind::Usage, format!("cannot wait for signals: {cause}"));
        tokio::select! {
            signal = next_signal() => {
                let name = signal.map_err(refused)?;
                tracing::info!("Closing after {name}");
            }
            () = self.stopped() => {}
        }
        Ok(())
    }
}

#[cfg(unix)]
async fn next_signal() -> io::Result<&'static str> {
    use tokio::signal::unix::{SignalKind, signal};

    let mut terminate = signal(SignalKind::terminate())?;
    let mut interrupt = signal(SignalKind::interrupt())?;
    tokio::select! {
        _ = terminate.recv() => Ok("SIGTERM"),
        _ = interrupt.recv() => Ok("SIGINT"),
    }
}

#[cfg(not(unix))]
async fn next_signal() -> io::Result<&'static str> {
    tokio::signal::ctrl_c().await.map(|()| "Ctrl-C")
}
