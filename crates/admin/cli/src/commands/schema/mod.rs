//! `klamm schema`

mod flags;
mod view;

use clap::Subcommand;
use klamm_operations::Mode;
use klamm_operations::schemas::{self, DeleteSchema, SchemaChange, SubjectQuery};

use crate::change::ChangeFlags;
use crate::context::Context;
use crate::exit::Done;
use crate::output::Page;
use flags::{LevelFlags, RegisterFlags};

#[derive(Subcommand)]
pub enum Verb {
    /// List the subjects
    #[command(visible_alias = "ls")]
    List {
        /// Words that must all occur in the name or the format, or the id of the latest version
        search: Vec<String>,
        /// Also list soft-deleted subjects
        #[arg(long)]
        deleted: bool,
    },
    /// Show a subject and one of its versions
    Describe {
        /// Name of the subject
        subject: String,
        /// Number of the version [default: the latest]
        #[arg(long)]
        version: Option<i32>,
        /// Print only the text of the schema
        #[arg(long)]
        text: bool,
    },
    /// Show the differences between two versions
    Diff {
        /// Name of the subject
        subject: String,
        /// Number of the old version [default: the one before the new version]
        from: Option<i32>,
        /// Number of the new version [default: the latest]
        to: Option<i32>,
    },
    /// Add a version to a subject; with --dry-run, check its compatibility
    #[command(after_help = "Examples:\n  klamm schema register orders-value order.avsc --dry-run\n  \
        klamm schema register trips-value trip.proto --reference geo.proto=geo:1")]
    Register(RegisterFlags),
    /// Set which new versions a subject accepts, or the default for all
    #[command(after_help = "Examples:\n  klamm schema set-compatibility full orders-value\n  \
        klamm schema set-compatibility backward-transitive --global")]
    SetCompatibility(LevelFlags),
    /// Delete a subject or one version; softly, so that its records stay readable
    Delete {
        /// Name of the subject
        subject: String,
        /// Number of the version [default: all]
        #[arg(long)]
        version: Option<i32>,
        /// Remove the schemas, so that their records can no longer be read
        #[arg(long)]
        permanent: bool,
        #[command(flatten)]
        flags: ChangeFlags,
    },
}

pub async fn run(verb: Verb, context: &Context) -> Done {
    let registry = context.registry()?;
    match verb {
        Verb::List { search, deleted } => {
            let query = SubjectQuery { search: search.join(" "), deleted, ..SubjectQuery::default() };
            let found = schemas::list(&registry, &schemas::all(&registry).await?, &query).await?;
            context.show(&found, |page| view::list(page, &found, deleted))
        }
        Verb::Describe { subject, version, text } => {
            let subject = schemas::describe(&registry, &subject, version).await?;
            context.show(&subject, |page| view::subject(page, &subject, text))
        }
        Verb::Diff { subject, from, to } => {
            let diff = schemas::compare(&registry, &subject, from, to).await?;
            context.show(&diff, |page| view::comparison(page, &diff))
        }
        Verb::Register(given) => change(&given.change()?, given.flags, None, view::registered, context).await,
        Verb::SetCompatibility(given) => {
            change(&given.change(), given.flags, None, view::level, context).await
        }
        Verb::Delete { subject, version, permanent, flags } => {
            let delete = DeleteSchema { subject, version, permanent };
            change(&delete, flags, Some("Delete these versions?"), view::deleted, context).await
        }
    }
}

async fn change<C: SchemaChange>(
    change: &C,
    flags: ChangeFlags,
    question: Option<&str>,
    describe: fn(&mut Page, &C::Outcome),
    context: &Context,
) -> Done {
    let registry = context.registry()?;
    context
        .change_with(
            async |mode: Mode| schemas::perform(change, &registry, mode).await,
            flags,
            question,
            describe,
        )
        .await
}

#[cfg(test)]
mod tests {
    use klamm_operations::schemas::{Compatibility, RegisterSchema, SchemaFormat, SetCompatibility};

    use super::*;
    use crate::testing::parsed;

    #[test]
    fn commands_make_the_same_changes() {
        let (subject, references) = ("-a b".to_owned(), vec!["a/b.proto=:.x:geo:2".parse().unwrap()]);
        let register = RegisterSchema {
            subject: subject.clone(),
            text: "\"int\"\n".into(),
            format: Some(SchemaFormat::Avro),
            references,
        };
        assert!(
            matches!(parsed(&register.command()), Verb::Register(flags) if flags.change().unwrap() == register)
        );
        for (subject, level) in [(Some(subject.clone()), None), (None, Some(Compatibility::FullTransitive))] {
            let set = SetCompatibility { subject, level };
            assert!(matches!(parsed(&set.command()), Verb::SetCompatibility(flags) if flags.change() == set));
        }
        let delete = DeleteSchema { subject, version: Some(2), permanent: true };
        let Verb::Delete { subject, version, permanent, .. } = parsed(&delete.command()) else { panic!() };
        assert_eq!(DeleteSchema { subject, version, permanent }, delete);
    }
}
