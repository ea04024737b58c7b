//! `klamm acl`

mod flags;
mod view;

use std::cell::Cell;

use clap::Subcommand;
use klamm_operations::Mode;
use klamm_operations::access::acls::{self, CreateAcls, DeleteAcls};
use klamm_operations::change::perform;

use crate::change::ChangeFlags;
use crate::context::Context;
use crate::exit::{Done, Exit};
use flags::{ListFlags, QuestionFlags, SelectionFlags};

#[derive(Subcommand)]
pub enum Verb {
    /// List ACLs, with one row for the operations of a principal on a resource
    #[command(visible_alias = "ls")]
    List(ListFlags),
    /// Create an ACL for each combination of principals, resources, operations and hosts
    #[command(after_help = "Examples:\n  \
        klamm acl create --principal billing --preset consumer --topic orders --group-prefix billing-\n  \
        klamm acl create --principal '*' --deny --topic-prefix pay. --operation write,delete --host 10.9.0.0/16")]
    Create {
        #[command(flatten)]
        selection: SelectionFlags,
        #[command(flatten)]
        flags: ChangeFlags,
    },
    /// Delete exactly the ACLs that `create` makes with the same flags
    #[command(
        after_help = "Examples:\n  klamm acl delete --principal billing --topic orders --operation read\n  \
        klamm acl delete --principal billing --all-matching"
    )]
    Delete {
        #[command(flatten)]
        selection: SelectionFlags,
        /// Let missing flags match every value; needs a principal or a resource
        #[arg(long)]
        all_matching: bool,
        #[command(flatten)]
        flags: ChangeFlags,
    },
    /// Tell whether the ACLs allow a principal an operation, and which one decides
    ///
    /// The exit status is 1 if they do not.
    #[command(after_help = "Example:\n  klamm acl check --principal billing --operation read --topic orders")]
    Check(QuestionFlags),
}

pub async fn run(verb: Verb, context: &Context) -> Done {
    match verb {
        Verb::List(flags) => {
            let found = acls::list(&acls::all(&context.cluster().await?).await?, &flags.into());
            context.show(&found, |page| view::list(page, &found.items))
        }
        Verb::Create { selection, flags } => {
            context.change(&CreateAcls { acls: selection.into() }, flags, view::created).await
        }
        Verb::Delete { selection, all_matching, flags } => {
            delete(DeleteAcls { acls: selection.into(), all_matching, expected_count: None }, flags, context)
                .await
        }
        Verb::Check(flags) => {
            let decision = acls::check(&context.cluster().await?, &flags.into()).await?;
            context.show(&decision, |page| view::decision(page, &decision))?;
            if decision.allowed { Ok(()) } else { Err(Exit::Reported) }
        }
    }
}

/// The user may take long to answer, so the deletion expects the number of ACLs of the preview.
async fn delete(change: DeleteAcls, flags: ChangeFlags, context: &Context) -> Done {
    let previewed = Cell::new(None);
    let run = async |mode: Mode| {
        let change = DeleteAcls { expected_count: previewed.get(), ..change.clone() };
        let changed = perform(&change, &context.cluster().await?, mode).await;
        changed.inspect(|changed| previewed.set(Some(changed.outcome.count)))
    };
    context.change_with(run, flags, Some("Delete these ACLs?"), view::deleted).await
}

#[cfg(test)]
mod tests {
    use klamm_operations::Change;
    use klamm_operations::access::acls::{AclOperation, AclResource, AclSelection, Permission, Preset};

    use super::*;
    use crate::testing::parsed;

    #[test]
    fn commands_make_the_same_changes() {
        let named =
            ["topic:literal:-t", "group:prefixed:a, b", "transactional_id:literal:*", "user:prefixed:User:a"];
        let resources = [AclResource::cluster()].into_iter().chain(named.map(|text| text.parse().unwrap()));
        let acls = AclSelection {
            principals: vec!["User:CN=a,O=b".into(), "*".into()],
            hosts: vec!["::1".into()],
            permission: Some(Permission::Deny),
            resources: resources.collect(),
            operations: vec![AclOperation::AlterConfigs, AclOperation::All],
            presets: vec![Preset::TransactionalProducer],
        };
        let Verb::Create { selection, .. } = parsed(&CreateAcls { acls: acls.clone() }.command()) else {
            panic!()
        };
        assert_eq!(AclSelection::from(selection), acls);

        let acls = AclSelection { permission: Some(Permission::Allow), ..AclSelection::default() };
        let delete = DeleteAcls { acls, all_matching: true, expected_count: None };
        let Verb::Delete { selection, all_matching, .. } = parsed(&delete.command()) else { panic!() };
        assert_eq!(DeleteAcls { acls: selection.into(), all_matching, expected_count: None }, delete);
    }
}
