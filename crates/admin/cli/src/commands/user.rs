//! `klamm user`

use std::io::{self, IsTerminal};

use clap::{Args, Subcommand};
use klamm_operations::access::users::{
    self, CreateUser, Credential, DeleteUser, DeletedUser, Mechanism, Password, SetPassword, User,
    UserCredentials, UserQuery,
};
use klamm_operations::{Change, Fault, Mode};

use crate::change::ChangeFlags;
use crate::context::Context;
use crate::exit::{Done, Exit};
use crate::input;
use crate::output::{Cell, Page};

#[derive(Subcommand)]
pub enum Verb {
    /// List the users with SCRAM credentials
    #[command(visible_alias = "ls")]
    List {
        /// Words that must all occur in a name
        search: Vec<String>,
    },
    /// Create a user; asks for the password
    #[command(
        after_help = "Examples:\n  klamm user create billing\n  klamm user create billing --password-stdin < password.txt"
    )]
    Create(CredentialFlags),
    /// Replace all credentials of a user; asks for the password
    SetPassword(CredentialFlags),
    /// Delete the credentials of a user, but not the ACLs and quotas
    Delete {
        /// Name of the user, without User:
        name: String,
        #[command(flatten)]
        flags: ChangeFlags,
    },
}

#[derive(Args)]
pub struct CredentialFlags {
    /// Name of the user, without User:
    name: String,
    /// Read the password from the first line of standard input
    #[arg(long)]
    password_stdin: bool,
    /// SCRAM-SHA-256 or SCRAM-SHA-512 [default: those that the user has; both for a new one]
    #[arg(long, value_delimiter = ',')]
    mechanism: Vec<Mechanism>,
    /// Number of rounds of the hash, up to 16384 [default: the present number, or 4096]
    #[arg(long, value_name = "COUNT")]
    iterations: Option<i32>,
    #[command(flatten)]
    flags: ChangeFlags,
}

pub async fn run(verb: Verb, context: &Context) -> Done {
    match verb {
        Verb::List { search } => {
            let query = UserQuery { search: search.join(" "), ..UserQuery::default() };
            let found = users::list(&users::all(&context.cluster().await?).await?, &query);
            context.show(&found, |page| list(page, &found.items))
        }
        Verb::Create(flags) => {
            flags.run(CredentialFlags::create, "Created user", "Would create user", context).await
        }
        Verb::SetPassword(flags) => {
            flags.run(CredentialFlags::set, "Set the password of", "Would set the password of", context).await
        }
        Verb::Delete { name, flags } => {
            context.destructive_change(&DeleteUser { name }, flags, "Delete this user?", deleted).await
        }
    }
}

impl CredentialFlags {
    fn create(&self, password: Password) -> CreateUser {
        CreateUser {
            name: self.name.clone(),
            password,
            mechanisms: self.mechanism.clone(),
            iterations: self.iterations,
        }
    }

    fn set(&self, password: Password) -> SetPassword {
        SetPassword {
            name: self.name.clone(),
            password,
            mechanisms: self.mechanism.clone(),
            iterations: self.iterations,
        }
    }

    /// Asks for the password only after a dry run has succeeded.
    async fn run<C: Change<Outcome = UserCredentials>>(
        &self,
        change: fn(&Self, Password) -> C,
        done: &str,
        planned: &str,
        context: &Context,
    ) -> Done {
        let mut password = Password::default();
        if !self.flags.dry_run {
            change(self, Password::default()).run(&context.cluster().await?, Mode::DryRun).await?;
            password = self.password()?.into();
        }
        let describe = |page: &mut Page, user: &UserCredentials| {
            page.line(format_args!(
                "{} {} ({})",
                page.tense(done, planned),
                user.name,
                mechanisms(&user.credentials)
            ));
            for mechanism in &user.removed {
                page.line(format_args!(
                    "{} the {mechanism} credential",
                    page.tense("Deleted", "Would delete")
                ));
            }
        };
        context.change(&change(self, password), self.flags, describe).await
    }

    fn password(&self) -> Result<String, Exit> {
        if !self.password_stdin && !io::stdin().is_terminal() {
            let fault = Fault::invalid("there is no terminal to ask for the password");
            return Err(fault.with_remedy("add --password-stdin to read it from standard input").into());
        }
        let password = input::secret("New password")?;
        if !self.password_stdin && input::secret("Repeat it")? != password {
            return Err(Fault::invalid("the passwords differ; nothing has changed").into());
        }
        Ok(password)
    }
}

fn mechanisms(credentials: &[Credential]) -> Cell {
    Cell::list(credentials.iter().map(|credential| credential.mechanism))
}

fn list(page: &mut Page, users: &[User]) {
    let quotas = |user: &User| {
        Cell::list(
            user.quotas.iter().flatten().map(|(key, quota)| format!("{key}={}", quota.text.replace(' ', ""))),
        )
    };
    page.table(users)
        .column("NAME", |user| &user.name)
        .column("MECHANISMS", |user| mechanisms(&user.credentials))
        .column("ITERATIONS", |user| {
            Cell::list(user.credentials.iter().map(|credential| credential.iterations))
        })
        .column("ACLS", |user| user.acl_count)
        .column("QUOTAS", quotas);
    if users.is_empty() {
        page.note("no users with SCRAM credentials found");
    }
}

fn deleted(page: &mut Page, user: &DeletedUser) {
    page.line(format_args!(
        "{} user {} ({})",
        page.tense("Deleted", "Would delete"),
        user.name,
        mechanisms(&user.credentials)
    ));
    if let Some(count @ 1..) = user.acl_count {
        page.note(format_args!(
            "ACLs that stay: {count}; `klamm acl delete --principal NAME --all-matching` deletes them"
        ));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::parsed;

    #[test]
    fn commands_make_the_same_changes() {
        let (name, password) = ("-a b".to_owned(), Password::from("secret".to_owned()));
        let create = CreateUser {
            name: name.clone(),
            password: password.clone(),
            mechanisms: vec![Mechanism::Sha512],
            iterations: Some(8192),
        };
        assert!(
            matches!(parsed(&create.command()), Verb::Create(flags) if flags.create(password.clone()) == create)
        );
        let set = SetPassword {
            name: name.clone(),
            password: password.clone(),
            mechanisms: Vec::new(),
            iterations: None,
        };
        assert!(
            matches!(parsed(&set.command()), Verb::SetPassword(flags) if flags.set(password.clone()) == set)
        );
        let delete = DeleteUser { name };
        assert!(matches!(parsed(&delete.command()), Verb::Delete { name, .. } if name == delete.name));
    }
}
