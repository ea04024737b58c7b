//! ACLs as tables.

use klamm_operations::access::acls::{AccessDecision, AclSet, CreatedAcls, DeletedAcls, Permission};

use crate::output::{Cell, Page, Tone};

pub fn list(page: &mut Page, acls: &[AclSet]) {
    table(page, acls);
    if acls.is_empty() {
        page.note("no ACLs found");
    }
}

pub fn created(page: &mut Page, outcome: &CreatedAcls) {
    for (title, acls) in
        [(page.tense("Created", "Would create"), &outcome.created), ("Exist already", &outcome.existing)]
    {
        if !acls.is_empty() {
            table(page.section(title), acls);
        }
    }
}

pub fn deleted(page: &mut Page, outcome: &DeletedAcls) {
    table(page.section(page.tense("Deleted", "Would delete")), &outcome.deleted);
}

pub fn decision(page: &mut Page, decision: &AccessDecision) {
    page.toned_line(if decision.allowed { Tone::Good } else { Tone::Bad }, &decision.explanation);
    if let Some(acl) = &decision.acl {
        table(page.gap(), std::slice::from_ref(acl));
    }
    for caveat in &decision.caveats {
        page.note(caveat);
    }
}

fn table(page: &mut Page, acls: &[AclSet]) {
    page.table(acls)
        .column("PRINCIPAL", |acl| &acl.principal)
        .column("PERMISSION", |acl| {
            Cell::text(acl.permission).tone_if(acl.permission == Permission::Deny, Tone::Bad)
        })
        .column("TYPE", |acl| Cell::text(acl.resource.kind))
        .column("PATTERN", |acl| Cell::text(acl.resource.pattern))
        .column("NAME", |acl| &acl.resource.name)
        .column("HOST", |acl| &acl.host)
        .column("OPERATIONS", |acl| &acl.operations);
}
