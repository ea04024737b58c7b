//! The users and ACLs of the node, as the console asks for them at a login.

use std::cell::LazyCell;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, ToSocketAddrs, UdpSocket};

use klamm_console::Accounts;
use klamm_node::Services;
use klamm_registry::Broker;
use klamm_security::acl::{Acl, AclFilter, Hosts, Operation, Permission};
use klamm_security::sasl::{Identity, Login};

use crate::registry::LocalBroker;

const LOOPBACK: [IpAddr; 2] = [IpAddr::V4(Ipv4Addr::LOCALHOST), IpAddr::V6(Ipv6Addr::LOCALHOST)];

pub struct NodeAccounts(pub LocalBroker);

impl Accounts for NodeAccounts {
    fn log_in(&self, login: &Login) -> Result<Identity, String> {
        self.0.log_in(login)
    }

    fn evades_host_acl(&self, user: &str, client: IpAddr) -> bool {
        let settings = self.0.node.settings();
        let principal = format!("User:{user}");
        let authorization = &settings.security.authorization;
        if !authorization.is_enabled || authorization.super_users.contains(&principal) {
            return false;
        }
        let image = Services(&self.0.node).image();
        let of = |principal| {
            image.acls.index().select(&AclFilter { principal: Some(principal), ..Default::default() })
        };
        let acls: Vec<_> = [&*principal, "User:*"].into_iter().flat_map(of).map(|(_, acl)| acl).collect();
        let brokers =
            image.cluster.brokers().filter_map(|broker| broker.listeners.get(&*self.0.listener_name));
        let addresses =
            brokers.flat_map(|endpoint| (&*endpoint.host, endpoint.port).to_socket_addrs()).flatten();
        // The Schema Registry applies the same ACLs, and the console may reach it on loopback.
        let registry = LOOPBACK.into_iter().filter(|_| settings.registry.is_enabled());
        favours_console(&acls, client, || addresses.filter_map(own_address_towards).chain(registry).collect())
    }
}

/// Whether some ACL denies something only to `client`, or allows it only to the console. The console's addresses are
/// looked up only if an ACL names a host.
fn favours_console(acls: &[Acl<'_>], client: IpAddr, console: impl FnOnce() -> Vec<IpAddr>) -> bool {
    let console = LazyCell::new(console);
    let is_for = |acl: &Acl<'_>, address| Hosts::of(acl.host).contain(address);
    let client_has = |wanted: &Acl<'_>| {
        let same = |acl: &&Acl<'_>| (acl.permission, acl.pattern) == (Permission::Allow, wanted.pattern);
        acls.iter()
            .filter(same)
            .any(|acl| [wanted.operation, Operation::All].contains(&acl.operation) && is_for(acl, client))
    };
    acls.iter().filter(|acl| Hosts::of(acl.host) != Hosts::All).any(|acl| match acl.permission {
        Permission::Deny => is_for(acl, client) && console.iter().any(|own| !is_for(acl, *own)),
        Permission::Allow => {
            !is_for(acl, client) && console.iter().any(|own| is_for(acl, *own)) && !client_has(acl)
        }
    })
}

/// The address from which this machine connects to `broker`. Nothing is sent.
fn own_address_towards(broker: SocketAddr) -> Option<IpAddr> {
    let any: IpAddr =
        if broker.is_ipv4() { Ipv4Addr::UNSPECIFIED.into() } else { Ipv6Addr::UNSPECIFIED.into() };
    let socket = UdpSocket::bind((any, 0)).ok()?;
    socket.connect(broker).and_then(|()| socket.local_addr()).ok().map(|address| address.ip())
}

#[cfg(test)]
mod tests {
    use klamm_security::acl::Permission::{Allow, Deny};
    use klamm_security::acl::{PatternType, ResourcePattern, ResourceType};

    use super::*;

    #[test]
    fn only_acls_that_give_the_console_more_rights_count() {
        let pattern = ResourcePattern {
            resource_type: ResourceType::Topic,
            pattern_type: PatternType::Literal,
            name: "a",
        };
        let acl = |(permission, host)| Acl {
            pattern,
            principal: "User:ann",
            host,
            operation: Operation::Read,
            permission,
        };
        let favours = |rules: &[(Permission, &'static str)]| {
            let acls: Vec<_> = rules.iter().copied().map(acl).collect();
            favours_console(&acls, [192, 168, 0, 7].into(), || vec![[10, 0, 0, 1].into()])
        };
        assert!(favours(&[(Allow, "*"), (Deny, "192.168.0.7")]) && favours(&[(Allow, "10.0.0.0/8")]));
        assert!(!favours(&[(Allow, "10.0.0.1"), (Allow, "192.168.0.0/16")]));
        assert!(!favours(&[(Allow, "*"), (Allow, "172.16.0.1"), (Deny, "10.0.0.1"), (Deny, "0.0.0.0/0")]));
    }
}
