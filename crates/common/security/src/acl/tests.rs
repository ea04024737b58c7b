//! Decisions and filters on examples, and the index compared with a search through all ACLs.

use std::net::IpAddr;

use klamm_base::Uuid;
use proptest::prelude::*;

use super::Operation::{All, Alter, AlterConfigs, Delete, Describe, DescribeConfigs, Read, Write};
use super::PatternType::{Literal, Prefixed};
use super::Permission::{Allow, Deny};
use super::ResourceType::{Group, Topic};
use super::*;

const ALICE: Requester<'static> =
    Requester { principal: "User:alice", address: IpAddr::V4(std::net::Ipv4Addr::new(10, 1, 2, 3)) };

fn acl(permission: Permission, operation: Operation, pattern_type: PatternType, name: &str) -> Acl<'_> {
    let pattern = ResourcePattern { resource_type: Topic, pattern_type, name };
    Acl { pattern, principal: ALICE.principal, host: WILDCARD, operation, permission }
}

fn id(number: usize) -> Uuid {
    Uuid::from_halves(1, number as u64)
}

fn index(acls: &[Acl<'_>]) -> AclIndex {
    let mut index = AclIndex::default();
    acls.iter().enumerate().for_each(|(number, acl)| index.insert(id(number), *acl));
    index
}

fn allows(acls: &[Acl<'_>], operation: Operation, topic: &str) -> bool {
    Policy::default().decide(&index(acls), ALICE, operation, (Topic, topic)).allows()
}

#[test]
fn a_denial_wins_whatever_its_pattern() {
    let allowed = acl(Allow, Read, Literal, "orders");
    assert!(allows(&[allowed], Read, "orders") && !allows(&[allowed], Read, "orders2"));
    for (pattern_type, name) in [(Literal, "orders"), (Literal, "*"), (Prefixed, "o"), (Prefixed, "orders")] {
        let denied = acl(Deny, All, pattern_type, name);
        assert!(!allows(&[allowed, denied], Read, "orders"), "{denied}");
        assert!(!allows(&[allowed, Acl { principal: "User:*", ..denied }], Read, "orders"), "{denied}");
    }
    assert!(!allows(&[acl(Allow, Read, Literal, "*a"), acl(Deny, Read, Literal, "*")], Read, "*a"));
    assert!(allows(&[allowed, acl(Deny, All, Prefixed, "*"), acl(Deny, All, Literal, "o")], Read, "orders"));
}

#[test]
fn only_allowed_operations_imply_others() {
    for (given, implied) in [Read, Write, Delete, Alter]
        .map(|it| (it, Describe))
        .into_iter()
        .chain([(AlterConfigs, DescribeConfigs)])
    {
        assert!(allows(&[acl(Allow, given, Literal, "t")], implied, "t"));
        assert!(!allows(&[acl(Allow, implied, Literal, "t")], given, "t"));
        assert!(allows(&[acl(Allow, All, Literal, "t"), acl(Deny, given, Literal, "t")], implied, "t"));
    }
}

#[test]
fn everyone_is_allowed_only_where_no_principal_has_an_acl() {
    let policy = Policy {
        super_users: ["User:root".to_owned()].into(),
        allows_without_acl: true,
        reserved: Vec::new(),
    };
    let acls = index(&[Acl { principal: "User:bob", ..acl(Deny, Write, Prefixed, "b") }]);
    assert_eq!(policy.decide(&acls, ALICE, Read, (Topic, "a")), Rule::DefaultAllow);
    assert_eq!(policy.decide(&acls, ALICE, Read, (Group, "b")), Rule::DefaultAllow);
    assert_eq!(policy.decide(&acls, ALICE, Read, (Topic, "bc")), Rule::DefaultDeny);
    let root = Requester { principal: "User:root", ..ALICE };
    assert_eq!(policy.decide(&acls, root, Write, (Topic, "bc")), Rule::SuperUser);
}

#[test]
fn a_reserved_resource_needs_an_acl_with_its_name() {
    let reserved = vec![(Topic, "_schemas".to_owned())];
    let policy = Policy { allows_without_acl: true, reserved, ..Policy::default() };
    // Without an ACL on the cluster, everyone would count as a broker.
    let pattern =
        ResourcePattern { resource_type: ResourceType::Cluster, pattern_type: Literal, name: CLUSTER_NAME };
    let of_broker = Acl { pattern, principal: "User:broker", ..acl(Allow, All, Literal, "") };
    let allows = |acls: &[Acl<'_>], operation| {
        policy.decide(&index(&[acls, &[of_broker]].concat()), ALICE, operation, (Topic, "_schemas")).allows()
    };
    let wide = [acl(Allow, All, Literal, "*"), acl(Allow, All, Prefixed, "_schemas")];
    for operation in [Read, Write, Delete, Alter, AlterConfigs] {
        assert!(!allows(&[], operation) && !allows(&wide, operation), "{operation:?}");
        assert!(allows(&[acl(Allow, operation, Literal, "_schemas")], operation));
    }
    assert!(allows(&wide, Describe) && allows(&wide, DescribeConfigs));
    assert!(!allows(&[acl(Allow, All, Literal, "_schemas"), acl(Deny, Write, Literal, "*")], Write));
}

#[test]
fn hosts_are_compared_as_by_kafka() {
    let matches = |host, address: &str| {
        let client = Requester { address: address.parse().expect("an address"), ..ALICE };
        let acls = index(&[Acl { host, ..acl(Allow, Read, Literal, "t") }]);
        Policy::default().decide(&acls, client, Read, (Topic, "t")).allows()
    };
    for (host, inside, outside) in [
        ("10.1.2.3", "10.1.2.3", "10.1.2.4"),
        ("10.1.2.3", "::ffff:10.1.2.3", "::10.1.2.3"),
        ("10.1.2.77/24", "10.1.2.255", "10.1.3.0"),
        ("010.1.2.3/32", "10.1.2.3", "8.1.2.3"),
        ("0.0.0.0/0", "200.0.0.1", "::1"),
        ("0:0:0:0:0:0:0:1", "::1", "127.0.0.1"),
        ("2001:DB8::/33", "2001:db8:7fff::1", "2001:db8:8000::"),
        ("::/0", "fe80::1", "10.1.2.3"),
    ] {
        assert!(matches(host, inside) && !matches(host, outside), "{host}");
    }
    assert!(
        !matches("::1", "::1") && !matches("localhost", "127.0.0.1") && !matches("10.0.0.0/33", "10.0.0.1")
    );
}

#[test]
fn some_resource_is_allowed_unless_denials_cover_all_allowed_ones() {
    let any = |acls: &[Acl<'_>]| Policy::default().allows_any(&index(acls), ALICE, Write, Topic);
    let (literal, prefixed) = (acl(Allow, Write, Literal, "ab"), acl(Allow, All, Prefixed, "ab"));
    assert!(!any(&[]) && !any(&[acl(Allow, Read, Literal, "ab")]) && any(&[literal]));
    assert!(!any(&[literal, acl(Deny, Write, Literal, "ab")]));
    assert!(any(&[prefixed, acl(Deny, Write, Literal, "ab"), acl(Deny, Write, Prefixed, "abc")]));
    assert!(!any(&[literal, prefixed, acl(Deny, Write, Prefixed, "a")]));
    assert!(!any(&[literal, prefixed, acl(Deny, Write, Literal, "*")]));
}

proptest! {
    #![proptest_config(klamm_testing::proptest_config!(256))]

    #[test]
    fn the_index_selects_what_a_search_through_all_acls_selects_randomized(
        patterns in prop::collection::vec((any::<bool>(), "[aäö*]{1,3}", any::<bool>()), 0..20),
        name in "[aäö*]{0,4}",
    ) {
        let acls: Vec<Acl<'_>> = patterns
            .iter()
            .map(|(is_literal, name, _)| acl(Allow, Read, if *is_literal { Literal } else { Prefixed }, name))
            .collect();
        let (mut acls_index, mut kept) = (index(&acls), Vec::new());
        for (number, (acl, (_, _, is_removed))) in acls.iter().zip(&patterns).enumerate() {
            if *is_removed { acls_index.remove(id(number), *acl) } else { kept.push((id(number), *acl)) }
        }
        for pattern in [PatternFilter::Any, PatternFilter::Match, PatternFilter::Exactly(Prefixed)] {
            let filter = AclFilter { resource_type: Some(Topic), name: Some(&name), pattern, ..AclFilter::default() };
            let mut selected = acls_index.select(&filter);
            selected.sort();
            let expected: Vec<_> = kept.iter().copied().filter(|(_, acl)| filter.matches(acl)).collect();
            prop_assert_eq!(selected, expected);
        }
        kept.iter().for_each(|(id, acl)| acls_index.remove(*id, *acl));
        prop_assert_eq!(acls_index, AclIndex::default());
    }
}
