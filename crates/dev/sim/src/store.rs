//! An object store in memory, which all machines share.
//!
//! ```text
//! accept ─► a delay ─► a PUT reads its content, a part at a time ─► the request takes effect ─► the response
//! ```
//! A [`Mishap`] changes this for one request. Without [`StoreFaults`], every request succeeds at once.

use std::collections::BTreeMap;

use bytes::Bytes;
use klamm_base::Mono;
use klamm_base::rng::{Rng, SeededRng};
use klamm_node::{Node, Services, StoreCall};
use klamm_remote::{StoreFault, StoreFaultKind, StoreRequest, StoreResponse};

pub type Configs<'a> = &'a [(&'a str, &'a str)];

/// The settings that choose this store, in each layout.
pub const URL: (&str, &str) = ("klamm.remote.storage.url", "file:///store");
pub const PLAIN: Configs<'_> = &[URL];
pub const COMPRESSED: Configs<'_> =
    &[URL, ("rsm.config.compression.enabled", "true"), ("rsm.config.chunk.size", "256")];
pub const LOCAL: Configs<'_> = &[
    ("remote.log.storage.system.enable", "true"),
    (
        "remote.log.storage.manager.class.name",
        "org.apache.kafka.server.log.remote.storage.LocalTieredStorage",
    ),
    ("rsm.config.dir", "/store"),
];

/// Maximum bytes of a content that are read at a time.
const PART_BYTES: usize = 333;
/// Time in milliseconds after which the client gives up a request that hangs.
pub const HANG_MS: i64 = 3_000;
/// Maximum time in milliseconds after which a PUT that was given up still takes effect.
pub const LATE_MS: i64 = 30_000;

/// What goes wrong with a request. Those that do not apply to its kind have no effect.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mishap {
    /// It has no effect, and fails after [`HANG_MS`].
    Hang,
    Refusal,
    /// Only a DELETE is refused. It is never chosen at random.
    RefusedDelete,
    Outage,
    /// It takes effect, and fails.
    LostResponse,
    /// A PUT fails, and takes effect up to [`LATE_MS`] later, perhaps after a DELETE.
    LatePut,
    /// The body of a GET lacks its end, or has a wrong bit.
    ShortBody,
    FlippedBit,
}

impl Mishap {
    const RANDOM: [Mishap; 7] = {
        use Mishap as M;
        [M::Hang, M::Refusal, M::Outage, M::LostResponse, M::LatePut, M::ShortBody, M::FlippedBit]
    };
}

/// How the store treats the next requests.
#[derive(Clone, Copy, Debug, Default)]
pub struct StoreFaults {
    /// Maximum time in milliseconds before each step of a request.
    pub delay_max_ms: u64,
    /// All requests have this mishap.
    pub always: Option<Mishap>,
    /// Reads of owners have no mishap, so that the copies and deletions after them begin.
    pub spares_owners: bool,
    /// All requests fail until this time.
    pub outage_until: Mono,
    /// One in this number of requests has a random mishap; 0: none.
    pub one_in: u64,
    /// Random mishaps damage only ranges of objects. `LocalTieredStorage` has no checksums for its other objects.
    pub damages_only_ranges: bool,
}

/// Numbers of the requests that have arrived, and of those that have had a mishap.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct StoreCounts {
    pub puts: u64,
    /// Without the reads of owners.
    pub gets: u64,
    pub owner_reads: u64,
    pub deletes: u64,
    pub mishaps: u64,
}

/// The objects, and the requests that are on their way.
pub struct SimStore {
    pub objects: BTreeMap<String, Bytes>,
    pub faults: StoreFaults,
    pub counts: StoreCounts,
    pending: Vec<(Mono, Step)>,
    /// Its own, so that runs without a store do not depend on it.
    rng: SeededRng,
}

enum Step {
    Request(Request),
    /// The key and the content of a PUT that was given up.
    Land(String, Bytes),
}

struct Request {
    node: i32,
    call: StoreCall,
    mishap: Option<Mishap>,
    /// The parts of a PUT so far.
    received: Vec<u8>,
}

impl SimStore {
    pub fn new(seed: u64) -> SimStore {
        let (objects, faults, counts, pending) = Default::default();
        SimStore { objects, faults, counts, pending, rng: SeededRng::new(seed) }
    }

    /// Takes the new requests of a node.
    pub fn accept(&mut self, id: i32, node: &Node, now: Mono) {
        for call in Services(node).store().take() {
            let reads_owner = matches!(&call.request, StoreRequest::Get { key, .. } if key.contains("klamm-backup/owners/"));
            let is_spared = reads_owner && self.faults.spares_owners;
            let mishap = self.choose_mishap(&call.request, now).filter(|_| !is_spared);
            self.counts.mishaps += u64::from(mishap.is_some());
            *match call.request {
                _ if reads_owner => &mut self.counts.owner_reads,
                StoreRequest::Put { .. } => &mut self.counts.puts,
                StoreRequest::Get { .. } | StoreRequest::List { .. } => &mut self.counts.gets,
                StoreRequest::Delete { .. } => &mut self.counts.deletes,
            } += 1;
            let at = if mishap == Some(Mishap::Hang) { now.plus_ms(HANG_MS) } else { self.after_delay(now) };
            self.pending.push((at, Step::Request(Request { node: id, call, mishap, received: Vec::new() })));
        }
    }

    fn choose_mishap(&mut self, request: &StoreRequest, now: Mono) -> Option<Mishap> {
        let StoreFaults { always, outage_until, one_in, damages_only_ranges, .. } = self.faults;
        let is_spared = damages_only_ranges && matches!(request, StoreRequest::Get { range: None, .. });
        let random = (one_in > 0 && self.rng.below(one_in) == 0)
            .then(|| Mishap::RANDOM[self.rng.below(Mishap::RANDOM.len() as u64) as usize])
            .filter(|mishap| !is_spared || !matches!(mishap, Mishap::ShortBody | Mishap::FlippedBit));
        always.or((now < outage_until).then_some(Mishap::Outage)).or(random)
    }

    fn after_delay(&mut self, now: Mono) -> Mono {
        Mono(now.0 + self.rng.below(1 + self.faults.delay_max_ms * 1_000))
    }

    /// The arguments for [`SimStore::advance`] that are due.
    pub fn ready(&self, now: Mono) -> impl Iterator<Item = usize> {
        self.pending.iter().enumerate().filter(move |(_, (at, _))| *at <= now).map(|(index, _)| index)
    }

    pub fn next_deadline(&self) -> Mono {
        self.pending.iter().map(|(at, _)| *at).min().unwrap_or(Mono::NEVER)
    }

    /// Whether no request is on its way.
    pub fn is_idle(&self) -> bool {
        self.pending.is_empty()
    }

    /// Lets the PUTs that were given up take effect now.
    pub fn land_late_puts(&mut self, now: Mono) {
        let late = self.pending.iter_mut().filter(|(_, step)| matches!(step, Step::Land(..)));
        late.for_each(|(at, _)| *at = now);
    }

    /// Drops the requests of a node. A PUT that has sent all its content takes effect in the same step, so none of them has.
    pub fn process_ended(&mut self, id: i32) {
        self.pending.retain(|(_, step)| !matches!(step, Step::Request(request) if request.node == id));
    }

    /// Does the next step of a request, and returns the node that waits for it.
    pub fn advance(&mut self, index: usize, now: Mono) -> Option<i32> {
        match self.pending.remove(index).1 {
            Step::Land(key, content) => {
                self.objects.insert(key, content);
                None
            }
            Step::Request(mut request) => {
                let node = request.node;
                match self.serve(&mut request, now) {
                    Some(response) => request.call.responder.respond(response),
                    None => {
                        let at = self.after_delay(now);
                        self.pending.push((at, Step::Request(request)));
                    }
                }
                Some(node)
            }
        }
    }

    /// `None` if a PUT has more parts.
    fn serve(&mut self, request: &mut Request, now: Mono) -> Option<StoreResponse> {
        let Request { call, mishap, received, .. } = request;
        let location = format!("sim://{}", call.request.key());
        let fault =
            |kind, cause: &str| StoreFault { kind, location: location.clone(), cause: cause.to_owned() };
        let no_response = Err(fault(StoreFaultKind::Unavailable, "the store does not respond"));
        let response = match (*mishap, &mut call.request) {
            (Some(Mishap::Hang | Mishap::Outage), _) => return Some(no_response),
            (Some(Mishap::Refusal), _) | (Some(Mishap::RefusedDelete), StoreRequest::Delete { .. }) => {
                Err(fault(StoreFaultKind::Refused, "access is denied"))
            }
            (_, StoreRequest::Put { key, content }) => match content.next_part(PART_BYTES) {
                Err(error) => Err(fault(StoreFaultKind::Content, &error.to_string())),
                Ok(part) => {
                    received.extend_from_slice(&part);
                    if part.len() == PART_BYTES {
                        return None;
                    }
                    let content = Bytes::from(std::mem::take(received));
                    if *mishap == Some(Mishap::LatePut) {
                        let at = now.plus_ms(1 + self.rng.below(LATE_MS.unsigned_abs()) as i64);
                        self.pending.push((at, Step::Land(key.clone(), content)));
                        return Some(no_response);
                    }
                    self.objects.insert(key.clone(), content);
                    Ok(Bytes::new())
                }
            },
            (_, StoreRequest::Get { key, range }) => match self.objects.get(key).cloned() {
                None => Err(fault(StoreFaultKind::NotFound, "the object does not exist")),
                Some(all) => {
                    let within = |position: u64| position.min(all.len() as u64) as usize;
                    let range = range.clone().unwrap_or(0..u64::MAX);
                    Ok(self.damaged(all.slice(within(range.start)..within(range.end)), *mishap))
                }
            },
            (_, StoreRequest::List { prefix }) => {
                let keys = self.objects.keys().map(String::as_str);
                Ok(klamm_remote::store::listing(keys.filter(|key| key.starts_with(&**prefix))))
            }
            (_, StoreRequest::Delete { key, .. }) => {
                self.objects.remove(key);
                Ok(Bytes::new())
            }
        };
        Some(if *mishap == Some(Mishap::LostResponse) { no_response } else { response })
    }

    fn damaged(&mut self, body: Bytes, mishap: Option<Mishap>) -> Bytes {
        let position = self.rng.below(body.len().max(1) as u64) as usize;
        match mishap {
            Some(Mishap::ShortBody) => body.slice(..position),
            Some(Mishap::FlippedBit) if !body.is_empty() => {
                let mut body = body.to_vec();
                body[position] ^= 1 << self.rng.below(8);
                body.into()
            }
            _ => body,
        }
    }
}
