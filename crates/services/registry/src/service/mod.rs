//! Answers requests: from the state, by writing, or through the node that writes.
//!
//! | Request | Before the response |
//! |---|---|
//! | a schema by its id, which is known | nothing: it never changes |
//! | other reads | catch up with the topic if the cluster answers at once |
//! | a read whose result is 404 | catch up with the topic, or fail: another node may have acknowledged it |
//! | a change that needs no records | catch up; if that fails, a known schema still gets its id |
//! | other changes | write them, or forward them and catch up |
//!
//! Any member of the group can name itself as the writer. A registry that checks its clients therefore forwards only to
//! trusted writers, and writes itself while the writer is a node of Klamm.
//!
//! - `decider`: runs decisions; `forward`: requests to the writer; `audit`: the events of the audit log

mod audit;
mod decider;
mod forward;

use std::cell::Cell;
use std::convert::Infallible;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use klamm_access::Access;
use klamm_http::{Request, Response, Status};
use klamm_settings::RegistrySettings;
use tokio::time::{Instant, sleep, timeout_at};
use tracing::info;

use crate::api::{Call, Decision, Fault, Operation};
use crate::clock;
use crate::election::{Election, Identity, Writer};
use crate::rights;
use crate::store::{Store, StoreFault};
use crate::subjects::fault::not_permitted;
use audit::Audited;
use decider::Asked;
pub use decider::Decider;
pub use forward::Forwarder;
use forward::{FORWARDED, Failure, NOT_WRITER};

/// Maximum time for which a read waits for recent changes.
const FRESH_WAIT: Duration = Duration::from_secs(1);
/// Pause before a change is forwarded again.
const PAUSE: Duration = Duration::from_millis(200);

pub struct Service {
    pub settings: Rc<RegistrySettings>,
    pub store: Rc<Store>,
    pub election: Election,
    pub access: Access,
    pub decider: Decider,
    pub forwarder: Forwarder,
}

/// The result of one attempt to have a change made.
enum Attempt {
    Done(Response),
    /// The attempt should be repeated. The value is the response if no time is left.
    Again(Option<Fault>),
}

impl Service {
    pub async fn respond(&self, request: &Request) -> Response {
        let asked = match self.identify(request).await {
            Ok(asked) => Arc::new(asked),
            Err(response) => return response,
        };
        let audited = Audited::begin(&self.access, request, &asked);
        let is_unchanged = Cell::new(true);
        let answer = async {
            let Asked { call, rights } = &*asked;
            if let Err(text) = rights::check(rights, call.operation(), call.subject()) {
                info!("denied a request from {}: {text}", rights.address);
                return Ok(Fault::forbidden(text).response());
            }
            self.store.loaded(self.settings.timeout).await?;
            match asked.call.is_write() {
                true => self.change(request, &asked, &is_unchanged).await,
                false => self.read(request, &asked).await,
            }
        };
        let response = answer.await.unwrap_or_else(|fault| self.fault(&fault).response());
        audited.finish(&self.access, &response, is_unchanged.get());
        response
    }

    /// The subjects that have a schema with this id, after all acknowledged changes.
    pub async fn subjects_of_id(&self, id: i32) -> Result<Vec<String>, String> {
        self.store.catch_up(self.settings.timeout).await.map_err(|fault| self.describe(&fault))?;
        Ok(self.store.state().await.subjects_of(id))
    }

    /// Repairs the topic while any node of Klamm is the writer. That node may have started too late to know of the damage.
    pub async fn repair(&self) -> Infallible {
        let is_fenced = || matches!(*self.election.writer().borrow(), Writer::Fenced(_));
        self.store.repair(|| self.election.is_writer() || is_fenced()).await
    }

    async fn identify(&self, request: &Request) -> Result<Asked, Response> {
        if klamm_http::is_cross_site_change(&request.head) {
            return Err(Fault::forbidden("Pages of other origins cannot send this request").response());
        }
        let rights = self.access.rights(request, self.settings.timeout).await?;
        Ok(Asked { call: Call::parse(request)?, rights })
    }

    async fn read(&self, request: &Request, asked: &Arc<Asked>) -> Result<Response, StoreFault> {
        let is_by_id =
            request.head.path.strip_prefix("/schemas/ids/").is_some_and(|rest| !rest.contains('/'));
        let is_fresh = !is_by_id && self.catch_up_quickly().await;
        let response = self.decider.decide(asked).await.response;
        if is_fresh || response.status != Status::NotFound {
            return Ok(response);
        }
        self.store.catch_up(self.settings.timeout).await?;
        Ok(self.decider.decide(asked).await.response)
    }

    /// Clears `is_unchanged` as soon as any attempt may write records.
    async fn change(
        &self,
        request: &Request,
        asked: &Arc<Asked>,
        is_unchanged: &Cell<bool>,
    ) -> Result<Response, StoreFault> {
        let deadline = Instant::now() + self.settings.timeout;
        let mut last = None;
        loop {
            let is_writer = self.may_write();
            if (!is_writer || self.store.fault().is_some())
                && !asked.call.asks_for_writer()
                && let Some(response) = self.without_writer(asked).await
            {
                return Ok(response);
            }
            let attempt = match is_writer {
                true => self.write(asked, is_unchanged).await?,
                false => {
                    is_unchanged.set(false);
                    self.pass_on(request, deadline).await
                }
            };
            match attempt {
                Attempt::Done(response) => return Ok(response),
                Attempt::Again(fault) => last = fault.or(last),
            }
            if Instant::now() >= deadline {
                break;
            }
        }
        let unknown = || Fault::unknown_leader(format!("No writer is known: {}", self.election.why_none()));
        Ok(last.unwrap_or_else(unknown).response())
    }

    /// The response to a change that needs no records. Serializers register their schema at every start, also while there
    /// is no writer. Rights are checked here too, since another product has none.
    async fn without_writer(&self, asked: &Arc<Asked>) -> Option<Response> {
        let is_fresh = self.catch_up_quickly().await;
        let Decision { records, response } = self.decider.decide(asked).await;
        let is_known = asked.call.operation() == Operation::Write && response.status == Status::Ok;
        (records.is_empty() && (is_fresh || is_known || response.status == Status::Forbidden))
            .then_some(response)
    }

    fn may_write(&self) -> bool {
        let is_fenced = matches!(*self.election.writer().borrow(), Writer::Fenced(_));
        self.election.is_writer() || (is_fenced && self.access.is_restricted())
    }

    async fn catch_up_quickly(&self) -> bool {
        self.store.fault().is_none() && self.store.catch_up(FRESH_WAIT).await.is_ok()
    }

    async fn write(&self, asked: &Arc<Asked>, is_unchanged: &Cell<bool>) -> Result<Attempt, StoreFault> {
        let decide = async || {
            let Decision { records, response } = self.decider.decide(asked).await;
            is_unchanged.set(is_unchanged.get() && records.is_empty());
            (records, response)
        };
        let written = self.store.write(decide, || self.may_write()).await?;
        Ok(written.map_or(Attempt::Again(None), Attempt::Done))
    }

    /// Waits until a writer is known, and forwards the request if that is another node.
    async fn pass_on(&self, request: &Request, deadline: Instant) -> Attempt {
        let mut writers = self.election.writer();
        let known = writers.wait_for(|writer| writer.other().is_some() || writer.is_local_at(clock::now()));
        let writer = timeout_at(deadline, known).await.ok().and_then(|writer| Some(writer.ok()?.clone()));
        match writer.as_ref().and_then(Writer::other).filter(|_| !self.may_write()) {
            Some(_) if !request.head.field(FORWARDED).is_empty() => {
                let response = Fault::unknown_leader("This node is not the writer").response();
                Attempt::Done(response.with_field(NOT_WRITER, "true"))
            }
            Some(identity) => self.forward(request, identity).await,
            None => Attempt::Again(None),
        }
    }

    async fn forward(&self, request: &Request, identity: &Identity) -> Attempt {
        let is_trusted = self.settings.trusted_writers.iter().any(|it| {
            (it.is_https, it.port) == (identity.is_https, identity.port)
                && it.host.eq_ignore_ascii_case(&identity.host)
        });
        if !is_trusted && self.access.is_restricted() {
            let text = format!(
                "The writer {identity} is not a node of Klamm; if it is a registry of this cluster, add it to \
                 schema.registry.trusted.writers, in a broker with the prefix klamm."
            );
            return Attempt::Done(Fault::forwarding(text).response());
        }
        let mut writers = self.election.writer();
        let is_replaced = |writer: &Writer| writer.other() != Some(identity) && *writer != Writer::Unknown;
        let replaced = async { drop(writers.wait_for(is_replaced).await) };
        match self.forwarder.send(request, identity, is_trusted, replaced).await {
            Ok(response) => {
                // The change is stored even if this node cannot read it now.
                self.catch_up_quickly().await;
                Attempt::Done(response)
            }
            Err(Failure { cause, may_repeat }) => {
                let fault = Fault::forwarding(format!(
                    "Cannot forward the request to the writer {identity}: {cause}"
                ));
                if !may_repeat {
                    return Attempt::Done(fault.response());
                }
                sleep(PAUSE).await;
                Attempt::Again(Some(fault))
            }
        }
    }

    pub fn describe(&self, fault: &StoreFault) -> String {
        format!("Cannot use topic {}: {fault}", self.settings.topic)
    }

    fn fault(&self, fault: &StoreFault) -> Fault {
        match fault {
            StoreFault::Behind(_) | StoreFault::InDoubt(_) | StoreFault::Busy => {
                Fault::timeout(self.describe(fault))
            }
            // Clients would repeat a request after an internal error.
            StoreFault::Linked(_) => {
                not_permitted(format!("Cannot change topic {}: {fault}", self.settings.topic))
            }
            _ => Fault::store(self.describe(fault)),
        }
    }
}
