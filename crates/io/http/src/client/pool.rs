//! Persistent connections. The one that was used last is used first, so that surplus connections expire.

#[cfg(test)]
mod tests;

use std::pin::Pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::task::{Context, Waker};
use std::time::Duration;

use klamm_config::store::ProxyAccess;
use tokio::io::ReadBuf;
use tokio::time::{Instant, sleep, sleep_until};

use super::socket::Activity;
use super::{Fetch, FetchFault, Fetched, Fetching, exchange};
use crate::duplex::Duplex;
use crate::head::Method;

/// Maximum number of idle connections.
const IDLE_MAX: usize = 128;

/// Keeps connections open between requests. Use it with one [`Fetch::tls`] for each server. A connection works only while
/// the runtime that has opened it is running.
pub struct Pool {
    idle_time_max: Duration,
    idle: Arc<Mutex<IdleConnections>>,
}

/// How a request is sent, in addition to the limits of its [`Fetch`].
#[derive(Clone, Copy, Debug)]
pub struct Sending {
    /// Maximum time in which no byte is sent or received.
    pub silence_max: Duration,
    /// Whether idle connections are avoided. The host's name is resolved for each new connection.
    pub needs_new_connection: bool,
}

#[derive(Default)]
struct IdleConnections {
    /// The oldest first.
    connections: Vec<Idle>,
    /// Whether a task runs that closes expired connections.
    is_watched: bool,
}

struct Idle {
    server: Server,
    stream: Box<dyn Duplex>,
    expires_at: Instant,
}

/// Requests with equal values can share a connection.
#[derive(PartialEq, Eq)]
struct Server {
    is_https: bool,
    address: (String, u16),
    proxy: Option<(String, u16)>,
    proxy_access: ProxyAccess,
}

impl Server {
    fn of(fetch: &Fetch) -> Server {
        let address = (fetch.url.host().to_owned(), fetch.url.port());
        Server {
            is_https: fetch.url.is_https(),
            address,
            proxy: fetch.proxy.clone(),
            proxy_access: fetch.proxy_access.clone(),
        }
    }
}

impl Pool {
    /// Connections are closed when they have been idle for `idle_time_max`.
    pub fn new(idle_time_max: Duration) -> Pool {
        Pool { idle_time_max, idle: Arc::default() }
    }

    /// Sends a request without copying its body. If the server has closed an idle connection and has sent nothing, the
    /// request is repeated once on a new connection, except for POST and PATCH, which may have taken effect.
    ///
    /// # Errors
    /// [`FetchFault`]; the server may have received the request.
    pub fn send<'a>(&'a self, fetch: &'a Fetch, sending: Sending) -> Fetching<'a, Fetched> {
        Box::pin(async move {
            let mut idle = if sending.needs_new_connection { None } else { self.take(&Server::of(fetch)) };
            loop {
                let may_repeat = idle.is_some() && !matches!(fetch.method, Method::Post | Method::Patch);
                let stream = match idle.take() {
                    Some(stream) => stream,
                    None => fetch.connect().await?,
                };
                let activity = Activity::begin();
                match self.send_on(stream, fetch, sending.silence_max, &activity).await {
                    Err(FetchFault::Connection(_) | FetchFault::Incomplete)
                        if may_repeat && !activity.has_received() => {}
                    result => return result,
                }
            }
        })
    }

    async fn send_on(
        &self,
        stream: Box<dyn Duplex>,
        fetch: &Fetch,
        silence_max: Duration,
        activity: &Arc<Activity>,
    ) -> Result<Fetched, FetchFault> {
        let exchange = exchange::run(stream, fetch.request()?, fetch.body_bytes_max, activity.clone());
        let (fetched, reusable) = tokio::select! {
            biased;
            response = exchange => response?,
            () = activity.silence(silence_max) => return Err(FetchFault::TimedOut(silence_max)),
            () = sleep(fetch.timeout) => return Err(FetchFault::TimedOut(fetch.timeout)),
        };
        if let Some(stream) = reusable {
            self.keep(Server::of(fetch), stream);
        }
        Ok(fetched)
    }

    fn take(&self, server: &Server) -> Option<Box<dyn Duplex>> {
        let connections = &mut lock(&self.idle).connections;
        loop {
            let index = connections.iter().rposition(|idle| idle.server == *server)?;
            let Idle { mut stream, expires_at, .. } = connections.remove(index);
            if Instant::now() < expires_at && is_quiet(&mut stream) {
                return Some(stream);
            }
        }
    }

    fn keep(&self, server: Server, stream: Box<dyn Duplex>) {
        let mut idle = lock(&self.idle);
        if idle.connections.len() == IDLE_MAX {
            idle.connections.remove(0);
        }
        idle.connections.push(Idle { server, stream, expires_at: Instant::now() + self.idle_time_max });
        if !std::mem::replace(&mut idle.is_watched, true) {
            tokio::spawn(close_expired(Arc::downgrade(&self.idle)));
        }
    }
}

/// Whether the server has neither closed the connection nor sent anything.
fn is_quiet(stream: &mut dyn Duplex) -> bool {
    let mut cx = Context::from_waker(Waker::noop());
    Pin::new(stream).poll_read(&mut cx, &mut ReadBuf::new(&mut [0])).is_pending()
}

/// Runs until no connection is idle, or the pool is gone.
async fn close_expired(pool: Weak<Mutex<IdleConnections>>) {
    let next_expiry = || {
        let pool = pool.upgrade()?;
        let mut idle = lock(&pool);
        let now = Instant::now();
        idle.connections.retain(|connection| now < connection.expires_at);
        idle.is_watched = !idle.connections.is_empty();
        idle.connections.first().map(|oldest| oldest.expires_at)
    };
    while let Some(expires_at) = next_expiry() {
        sleep_until(expires_at).await;
    }
}

fn lock(idle: &Mutex<IdleConnections>) -> MutexGuard<'_, IdleConnections> {
    idle.lock().unwrap_or_else(PoisonError::into_inner)
}
