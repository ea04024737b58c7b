//! The state that all requests of a console share.

use std::rc::Rc;
use std::sync::Arc;

use tokio::sync::Semaphore;

use crate::access::Access;
use crate::options::Options;

/// Maximum number of requests that are handled at the same time. Others wait.
const REQUESTS_MAX: usize = 64;
/// Maximum number of streams of events and downloads. Others are refused.
const STREAMS_MAX: usize = 64;

pub struct Context {
    pub options: Rc<Options>,
    pub access: Access,
    pub requests: Arc<Semaphore>,
    pub streams: Arc<Semaphore>,
}

impl Context {
    pub fn new(options: Options) -> Context {
        // Streams must leave connections for requests.
        let streams = Arc::new(Semaphore::new(STREAMS_MAX.min(options.connections_max / 2)));
        let options = Rc::new(options);
        let requests = Arc::new(Semaphore::new(REQUESTS_MAX));
        Context { access: Access::new(options.clone()), options, requests, streams }
    }
}
