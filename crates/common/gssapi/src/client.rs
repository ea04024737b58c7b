//! The client side of GSSAPI. With a keytab, the library gets a ticket when it is needed, and a new one when half of its
//! lifetime is over.
//!
//! | State | Receives | Sends | Next state |
//! |---|---|---|---|
//! | `Start` | | the ticket | `TicketSent` |
//! | `TicketSent` | the server's proof | an empty token | `Established` |
//! | `Established` | the server's offer | its choice | `Chosen` |

use std::ffi::{CStr, CString};

use klamm_base::lock::Mutex;
use klamm_security::sasl::kerberos::Initiator;
use klamm_security::sasl::{ClientExchange, ClientFault, ClientStep};

use crate::ffi::{Context, Credential, NO_LAYER, Name, Usage};

/// Where keys and tickets are.
pub type Store = Vec<(&'static CStr, CString)>;

#[derive(Debug)]
pub struct Principal {
    pub name: Option<String>,
    pub service: String,
    /// Tried in this order. Locked while one is used, so that connections share one ticket instead of each asking the KDC.
    pub stores: Mutex<Vec<Store>>,
}

impl Principal {
    fn first_token(&self, host: &str) -> Result<Exchange, String> {
        let name = self.name.as_deref().map(Name::principal).transpose()?;
        let target = Name::service(&self.service, host)?;
        let stores = self.stores.lock();
        // The credential of a cache with an expired ticket fails only when it is used.
        let begin = |store| {
            let credential = Credential::acquire(name.as_ref(), Usage::Initiate, store)?;
            let mut context = Context::new();
            let (ticket, _) = context.initiate(&credential, &target, &[])?;
            Ok((credential, context, ticket))
        };
        let none = Err("there are no credentials".to_owned());
        let (credential, context, ticket) =
            stores.iter().fold(none, |begun, store| begun.or_else(|_| begin(store)))?;
        Ok(Exchange { context, credential, target, state: State::Start(ticket) })
    }
}

impl Initiator for Principal {
    fn begin(&self, host: &str) -> Result<Box<dyn ClientExchange>, ClientFault> {
        Ok(Box::new(self.first_token(host).map_err(ClientFault::Kerberos)?))
    }
}

struct Exchange {
    context: Context,
    credential: Credential,
    target: Name,
    state: State,
}

enum State {
    Start(Vec<u8>),
    TicketSent,
    Established,
    Chosen,
}

impl ClientExchange for Exchange {
    fn step(&mut self, from_server: &[u8]) -> Result<ClientStep, ClientFault> {
        let (token, next) = match &mut self.state {
            State::Start(ticket) => (std::mem::take(ticket), State::TicketSent),
            State::TicketSent => {
                match self
                    .context
                    .initiate(&self.credential, &self.target, from_server)
                    .map_err(ClientFault::Kerberos)?
                {
                    (token, true) => (token, State::Established),
                    (_, false) => return Err(ClientFault::Malformed { what: "proof of GSSAPI" }),
                }
            }
            State::Established => {
                let offer = self.context.unwrapped(from_server).map_err(ClientFault::Kerberos)?;
                if offer.len() != NO_LAYER.len() || offer[0] & NO_LAYER[0] == 0 {
                    return Err(ClientFault::Malformed { what: "offer of security layers" });
                }
                (self.context.wrap(&NO_LAYER).map_err(ClientFault::Kerberos)?, State::Chosen)
            }
            State::Chosen => return Ok(ClientStep::Done),
        };
        self.state = next;
        Ok(ClientStep::Send(token))
    }
}
