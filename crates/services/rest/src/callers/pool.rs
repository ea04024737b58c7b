//! Connections for concurrent requests. A broker serves one request of a connection at a time.

use std::cell::RefCell;
use std::rc::Rc;

use klamm_client_core::Cluster;

/// Maximum number of connections of a pool to one broker. Further requests wait behind others.
const CONNECTIONS_MAX: usize = 8;

/// Each member has connections of its own, and shares the metadata of the first cluster.
pub struct Pool {
    cluster: Cluster,
    members: RefCell<Vec<Rc<Cluster>>>,
}

impl Pool {
    pub fn new(cluster: &Cluster) -> Pool {
        Pool { cluster: cluster.clone(), members: RefCell::default() }
    }

    /// The member with the fewest users. It counts as used until it is dropped.
    pub fn take(&self) -> Rc<Cluster> {
        let mut members = self.members.borrow_mut();
        match members.iter().min_by_key(|member| Rc::strong_count(member)) {
            Some(member) if Rc::strong_count(member) == 1 || members.len() >= CONNECTIONS_MAX => {
                member.clone()
            }
            _ => {
                let member = Rc::new(self.cluster.with_own_connections());
                members.push(member.clone());
                member
            }
        }
    }
}
