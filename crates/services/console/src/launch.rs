//! Starts the thread of a console at its first connection. Until then, a console has only its sockets.

use std::future::poll_fn;
use std::io;
use std::net::TcpListener;
use std::rc::Rc;
use std::task::Poll;
use std::time::Duration;

use klamm_http::{LazyListener, Request};
use tokio::sync::oneshot;
use tokio::task::{LocalSet, spawn_local};
use tracing::error;

use crate::options::Options;
use crate::service::Service;

/// Schemas are parsed recursively.
const STACK_BYTES: usize = 32 << 20;
/// Maximum number of threads for passwords, host names and other work that blocks.
const WORKERS_MAX: usize = 16;
/// Interval at which ended sessions and absent users are forgotten.
const EXPIRY_INTERVAL: Duration = Duration::from_secs(60);

/// A console. Dropping it stops the console without waiting.
pub struct Console {
    _stop: oneshot::Sender<()>,
}

impl Console {
    /// Must be called in a runtime.
    ///
    /// # Errors
    /// The runtime cannot watch the sockets.
    pub fn start(options: Options, sockets: Vec<TcpListener>) -> io::Result<Console> {
        let sockets = sockets.into_iter().map(LazyListener::new).collect::<io::Result<Vec<_>>>()?;
        let (stop, mut stopped) = oneshot::channel();
        tokio::spawn(async move {
            tokio::select! {
                () = first_connection(&sockets) => report(spawn(options, sockets, stopped)),
                _ = &mut stopped => {}
            }
        });
        Ok(Console { _stop: stop })
    }
}

async fn first_connection(sockets: &[LazyListener]) {
    poll_fn(|cx| match sockets.iter().any(|socket| socket.poll_connection(cx).is_ready()) {
        true => Poll::Ready(()),
        false => Poll::Pending,
    })
    .await;
}

/// The broker continues without its console.
fn report(result: io::Result<()>) {
    if let Err(error) = result {
        error!("cannot start the console: {error}; it is off until the node restarts");
    }
}

fn spawn(options: Options, sockets: Vec<LazyListener>, stopped: oneshot::Receiver<()>) -> io::Result<()> {
    let sockets = sockets.into_iter().map(LazyListener::into_std).collect::<io::Result<Vec<_>>>()?;
    let run = move || {
        let mut builder = tokio::runtime::Builder::new_current_thread();
        builder
            .thread_name("klamm-console-work")
            .thread_stack_size(STACK_BYTES)
            .max_blocking_threads(WORKERS_MAX);
        let runtime = builder.enable_all().build()?;
        let served = LocalSet::new().block_on(&runtime, serve(options, sockets, stopped));
        runtime.shutdown_background();
        served
    };
    let thread = std::thread::Builder::new().name("klamm-console".to_owned()).stack_size(STACK_BYTES);
    thread.spawn(move || report(run())).map(drop)
}

async fn serve(
    options: Options,
    sockets: Vec<TcpListener>,
    mut stopped: oneshot::Receiver<()>,
) -> io::Result<()> {
    let service = Rc::new(Service::new(options));
    let limits = Rc::new(service.http_options());
    for socket in sockets {
        let socket = tokio::net::TcpListener::from_std(socket)?;
        let service = service.clone();
        let handler = async move |request: Request| service.respond(request).await;
        spawn_local(klamm_http::serve(socket, limits.clone(), Rc::new(handler)));
    }
    while tokio::time::timeout(EXPIRY_INTERVAL, &mut stopped).await.is_err() {
        service.expire();
    }
    Ok(())
}
