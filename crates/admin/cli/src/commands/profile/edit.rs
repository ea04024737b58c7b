//! Changes of the file of profiles.

use klamm_config::Properties;
use klamm_operations::{Fault, FaultKind, Result};
use serde::Serialize;

use super::view::Profile;
use crate::change::{self, ChangeFlags};
use crate::client::profiles::Profiles;
use crate::client::{BOOTSTRAP, Target, TargetFlags};
use crate::context::Context;
use crate::exit::{Done, Exit};
use crate::output::Page;

#[derive(Serialize)]
struct Edited {
    dry_run: bool,
    /// The profile after the change, if there is one.
    outcome: Option<Profile>,
}

pub fn create(name: &str, is_used: bool, flags: ChangeFlags, context: &Context) -> Done {
    let mut profiles = Profiles::load()?;
    if name.is_empty() || !name.chars().all(|c| c.is_alphanumeric() || "-_.".contains(c)) {
        return Err(Exit::Usage(
            "the name of a profile consists of letters, digits, `-`, `_` and `.`".to_owned(),
        ));
    }
    if profiles.get(name).is_ok() {
        let fault = Fault::new(FaultKind::Conflict, format_args!("profile {name} already exists"));
        return Err(fault.with_remedy("change it with `klamm profile set`").into());
    }
    let is_used = is_used || profiles.names().is_empty();
    profiles.put(name, &checked(context.flags.properties()?)?);
    if is_used {
        profiles.set_current(Some(name));
    }
    save(&profiles, Some(name), flags, context, |page| {
        let role = if is_used { " as the current profile" } else { "" };
        page.line(format_args!("{} profile {name}{role}.", page.tense("Created", "Would create")));
    })
}

pub fn set(name: &str, pairs: Vec<(String, String)>, flags: ChangeFlags, context: &Context) -> Done {
    let mut profiles = Profiles::load()?;
    let mut properties = profiles.get(name)?;
    let given = context.flags.properties()?;
    if given.is_empty() && pairs.is_empty() {
        return Err(Exit::Usage("nothing to set; add NAME=VALUE, or a flag such as -b".to_owned()));
    }
    let pairs = TargetFlags { client_property: pairs, ..TargetFlags::default() }.properties()?;
    properties.extend(given.into_iter().chain(pairs));
    profiles.put(name, &checked(properties)?);
    save(&profiles, Some(name), flags, context, |page| {
        page.line(format_args!("{} profile {name}.", page.tense("Changed", "Would change")));
    })
}

pub fn choose(name: Option<&str>, flags: ChangeFlags, context: &Context) -> Done {
    let mut profiles = Profiles::load()?;
    name.map(|name| profiles.get(name)).transpose()?;
    profiles.set_current(name);
    save(&profiles, name, flags, context, |page| {
        let profile = name.map_or("no profile".to_owned(), |name| format!("profile {name}"));
        page.line(format_args!("Commands {} {profile}.", page.tense("now use", "would use")));
        let is_set = |name: &&str| std::env::var_os(name).is_some_and(|value| !value.is_empty());
        for variable in ["KLAMM_PROFILE", "KLAMM_BOOTSTRAP"].into_iter().filter(is_set) {
            page.warn(format_args!("{variable} is set, and takes precedence"));
        }
    })
}

pub fn delete(name: &str, flags: ChangeFlags, context: &Context) -> Done {
    Profiles::load()?.get(name)?;
    if flags.needs_confirmation() {
        change::confirm(&format!("Delete profile {name} and its credentials?"))?;
    }
    let mut profiles = Profiles::load()?;
    profiles.remove(name);
    save(&profiles, None, flags, context, |page| {
        page.line(format_args!("{} profile {name}.", page.tense("Deleted", "Would delete")));
    })
}

/// Drops empty values, makes the names of files absolute, and refuses settings with which no client could be made.
fn checked(mut properties: Properties) -> Result<Properties> {
    properties
        .retain(|name, value| !value.is_empty() || name.ends_with("ssl.endpoint.identification.algorithm"));
    for (_, path) in
        properties.iter_mut().filter(|(name, path)| name.ends_with(".location") && !path.contains("${"))
    {
        *path = std::path::absolute(path.trim()).map_err(Fault::invalid)?.display().to_string();
    }
    if !properties.contains_key(BOOTSTRAP) {
        return Err(
            Fault::invalid("a profile needs the addresses of brokers").with_remedy("add -b HOST:PORT")
        );
    }
    let target = Target::new(properties.clone(), None)?;
    target.client().and_then(|_| target.registry()).and_then(|_| target.workers())?;
    Ok(properties)
}

fn save(
    profiles: &Profiles,
    name: Option<&str>,
    flags: ChangeFlags,
    context: &Context,
    describe: impl FnOnce(&mut Page),
) -> Done {
    if !flags.dry_run {
        profiles.save()?;
    }
    let outcome = name.map(|name| Profile::of(profiles, name)).transpose()?;
    let mut page = Page::new(context.format, flags.dry_run);
    describe(page.names(name));
    context.print(&Edited { dry_run: flags.dry_run, outcome }, &page)
}
