//! Which quota applies to a client. Kafka: `ClientQuotaManager.DefaultQuotaCallback`.
//!
//! The first entity that has a quota counts:
//!
//! | User | Client id | The quota is shared by all connections with the same |
//! |---|---|---|
//! | its name | its name, then default | user and client id |
//! | its name | | user |
//! | default | its name, then default | user and client id |
//! | default | | user |
//! | | its name, then default | client id |
//!
//! An empty client id gets the default like any other. Kafka gives it no quota of client ids.

use std::collections::HashMap;

/// The sender of a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Client<'a> {
    /// Name of the principal, without its type.
    pub user: &'a str,
    /// The client id; empty if the request has none.
    pub client_id: &'a str,
}

/// The user or the client id of an entity.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Name<'a> {
    /// The entity does not have this part.
    Absent,
    Default,
    Exact(&'a str),
}

/// The clients that share one quota. A part that they need not have in common is empty.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Sharing {
    pub user: Box<str>,
    pub client_id: Box<str>,
}

/// Values for the three kinds of [`Name`].
#[derive(Clone, Debug, Default)]
struct ByName<T> {
    exact: HashMap<Box<str>, T>,
    default: T,
    absent: T,
}

impl<T: Default> ByName<T> {
    fn entry(&mut self, name: Name<'_>) -> &mut T {
        match name {
            Name::Exact(name) => self.exact.entry(name.into()).or_default(),
            Name::Default => &mut self.default,
            Name::Absent => &mut self.absent,
        }
    }
}

/// The quotas of one kind.
#[derive(Clone, Debug, Default)]
pub struct Limits {
    by_user: ByName<ByName<Option<f64>>>,
    has_any: bool,
}

impl Limits {
    /// Ignores an entity without parts, and a limit that is not above 0. Kafka's controllers store NaN if asked to.
    pub fn set(&mut self, user: Name<'_>, client_id: Name<'_>, limit: f64) {
        if limit > 0.0 && (user, client_id) != (Name::Absent, Name::Absent) {
            *self.by_user.entry(user).entry(client_id) = Some(limit);
            self.has_any = true;
        }
    }

    pub fn is_empty(&self) -> bool {
        !self.has_any
    }

    /// The quota of a client, and with whom it shares it.
    pub fn find(&self, Client { user, client_id }: Client<'_>) -> Option<(f64, Sharing)> {
        let users = &self.by_user;
        let levels = [(users.exact.get(user), user), (Some(&users.default), user), (Some(&users.absent), "")];
        levels.into_iter().find_map(|(of_user, user)| {
            let of_user = of_user?;
            let (limit, client_id) = match of_user.exact.get(client_id).copied().flatten().or(of_user.default)
            {
                Some(limit) => (limit, client_id),
                None => (of_user.absent?, ""),
            };
            Some((limit, Sharing { user: user.into(), client_id: client_id.into() }))
        })
    }
}
