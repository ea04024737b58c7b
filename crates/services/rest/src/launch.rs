//! Starts the thread of the service at its first connection. Until then, the service has only its sockets.

use std::future::poll_fn;
use std::io;
use std::net::TcpListener;
use std::rc::Rc;
use std::task::Poll;
use std::time::Duration;

use klamm_http::{LazyListener, Request};
use klamm_settings::HttpListener;
use tokio::sync::oneshot;
use tokio::task::{LocalSet, spawn_local};
use tracing::error;

use crate::options::Options;
use crate::service::Service;

/// Schemas and their data are parsed recursively.
const STACK_BYTES: usize = 32 << 20;
/// Maximum number of threads for passwords, host names and other work that blocks.
const WORKERS_MAX: usize = 8;
/// Interval at which unused connections and buffers are freed.
const EXPIRY_INTERVAL: Duration = Duration::from_secs(10);

type Sockets<Socket> = Vec<(HttpListener, Socket)>;

/// The REST API of a node. Dropping it stops the service without waiting.
pub struct Rest {
    _stop: oneshot::Sender<()>,
}

impl Rest {
    /// Must be called in a runtime.
    ///
    /// # Errors
    /// The runtime cannot watch the sockets.
    pub fn start(options: Options, sockets: Sockets<TcpListener>) -> io::Result<Rest> {
        let sockets = converted(sockets, LazyListener::new)?;
        let (stop, mut stopped) = oneshot::channel();
        tokio::spawn(async move {
            tokio::select! {
                () = first_connection(&sockets) => report(spawn(options, sockets, stopped)),
                _ = &mut stopped => {}
            }
        });
        Ok(Rest { _stop: stop })
    }
}

fn converted<A, B>(sockets: Sockets<A>, convert: fn(A) -> io::Result<B>) -> io::Result<Sockets<B>> {
    sockets.into_iter().map(|(listener, socket)| Ok((listener, convert(socket)?))).collect()
}

async fn first_connection(sockets: &Sockets<LazyListener>) {
    poll_fn(|cx| match sockets.iter().any(|(_, socket)| socket.poll_connection(cx).is_ready()) {
        true => Poll::Ready(()),
        false => Poll::Pending,
    })
    .await;
}

/// The broker continues without the service.
fn report(result: io::Result<()>) {
    if let Err(error) = result {
        error!("cannot start the REST API: {error}; it is off until the node restarts");
    }
}

fn spawn(options: Options, sockets: Sockets<LazyListener>, stopped: oneshot::Receiver<()>) -> io::Result<()> {
    let sockets = converted(sockets, LazyListener::into_std)?;
    let run = move || {
        let mut builder = tokio::runtime::Builder::new_current_thread();
        builder
            .thread_name("klamm-rest-work")
            .thread_stack_size(STACK_BYTES)
            .max_blocking_threads(WORKERS_MAX);
        let runtime = builder.enable_all().build()?;
        let served = LocalSet::new().block_on(&runtime, serve(options, sockets, stopped));
        runtime.shutdown_background();
        served
    };
    let thread = std::thread::Builder::new().name("klamm-rest".to_owned()).stack_size(STACK_BYTES);
    thread.spawn(move || report(run())).map(drop)
}

async fn serve(
    options: Options,
    sockets: Sockets<TcpListener>,
    mut stopped: oneshot::Receiver<()>,
) -> io::Result<()> {
    let service = Rc::new(Service::new(options));
    for (listener, socket) in converted(sockets, tokio::net::TcpListener::from_std)? {
        let limits = Rc::new(service.http_options(&listener));
        let service = service.clone();
        let handler = async move |request: Request| service.respond(request).await;
        spawn_local(klamm_http::serve(socket, limits, Rc::new(handler)));
    }
    while tokio::time::timeout(EXPIRY_INTERVAL, &mut stopped).await.is_err() {
        service.expire();
    }
    Ok(())
}
