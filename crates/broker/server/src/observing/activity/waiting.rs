//! Requests that wait for records, a disk or other clients.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use klamm_base::Mono;
use klamm_base::lock::Mutex;

use crate::handler::RequestKind;

/// A request without a response.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct WaitingRequest {
    pub kind: RequestKind,
    pub begin: Mono,
    pub client: SocketAddr,
}

/// The waiting requests of one network thread.
#[derive(Debug, Default)]
pub struct WaitingRequests(Mutex<Places>);

#[derive(Debug, Default)]
struct Places {
    requests: Vec<Option<WaitingRequest>>,
    free: Vec<usize>,
}

impl WaitingRequests {
    /// Returns the index to pass to [`WaitingRequests::remove`].
    pub fn insert(&self, request: WaitingRequest) -> usize {
        let mut places = self.0.lock();
        match places.free.pop() {
            Some(at) => {
                places.requests[at] = Some(request);
                at
            }
            None => {
                places.requests.push(Some(request));
                places.requests.len() - 1
            }
        }
    }

    pub fn remove(&self, at: usize) {
        let mut places = self.0.lock();
        places.requests[at] = None;
        places.free.push(at);
    }

    fn all(&self) -> Vec<WaitingRequest> {
        self.0.lock().requests.iter().flatten().copied().collect()
    }
}

/// Number of waiting requests and the oldest of them, by API key and version.
pub fn by_kind<'a>(
    network_threads: impl Iterator<Item = &'a WaitingRequests>,
) -> BTreeMap<(i16, i16), (usize, WaitingRequest)> {
    let mut kinds = BTreeMap::new();
    for request in network_threads.flat_map(WaitingRequests::all) {
        let kind = (request.kind.api_key, request.kind.api_version);
        let (count, oldest) = kinds.entry(kind).or_insert((0, request));
        *count += 1;
        if request.begin < oldest.begin {
            *oldest = request;
        }
    }
    kinds
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn requests_are_counted_by_kind_with_the_oldest() {
        let network_threads = [WaitingRequests::default(), WaitingRequests::default()];
        let request = |api_key, begin| WaitingRequest {
            kind: RequestKind { api_key, api_version: 9 },
            begin: Mono(begin),
            client: ([127, 0, 0, 1], 1).into(),
        };
        let gone = network_threads[0].insert(request(1, 5));
        network_threads[0].insert(request(1, 20));
        network_threads[0].remove(gone);
        network_threads[0].insert(request(11, 30));
        network_threads[1].insert(request(1, 10));
        let kinds = by_kind(network_threads.iter());
        assert_eq!(kinds, BTreeMap::from([((1, 9), (2, request(1, 10))), ((11, 9), (1, request(11, 30)))]));
        assert_eq!(network_threads[0].0.lock().requests.len(), 2, "free places are reused");
    }
}
