//! `kafka-acls`: adds, removes and lists ACLs (Kafka: `AclCommand`). Resources and entries are printed in sorted order;
//! Kafka's order differs from run to run.
//!
//! - [`options`]: the flags; [`selection`]: the resources and entries that they mean

mod options;
mod selection;

use std::collections::{BTreeMap, BTreeSet};
use std::io;

use klamm_client_core::admin::acls::{
    AclBinding, AclEntry, AclFilter, PatternFilter, ResourcePattern, create_acls, delete_acls, describe_acls,
};
use klamm_client_core::{ClientFault, Cluster};

use klamm_tool_base::Environment;
use klamm_tool_base::cluster::{connect, settings};
use klamm_tool_base::command_line::exit::{Ending, Exit, Thrown};
use klamm_tool_base::command_line::jopt::{Options, checks};
use klamm_tool_base::exception::Exception;
use options::{ADD, COMMAND_CONFIG, CONTROLLER, FORCE, PARSER, PRINCIPAL, REMOVE, SERVER};

/// What the tool prints when it ends early.
const ENDING: Ending<'_> = Ending::jopt(&PARSER).catching_options(Thrown::Usage);

/// One run of the tool: 0 or 1.
pub fn run(arguments: &[String], env: &mut Environment<'_>) -> io::Result<u8> {
    let ended = perform(arguments, env);
    ENDING.report(ended, env)
}

fn perform(arguments: &[String], env: &mut Environment<'_>) -> Result<u8, Exit> {
    let options = PARSER.parse(arguments)?;
    options::check(&options)?;
    let exception = match act(&options, env) {
        Ok(()) => return Ok(0),
        Err(Exit::Exception(exception)) => exception,
        Err(Exit::Option(fault)) => Exception::new(fault.class(), fault.to_string()),
        Err(exit) => return Err(exit),
    };
    writeln!(env.out, "Error while executing ACL command: {}\n{exception}\n", exception.message())?;
    Ok(1)
}

fn act(options: &Options, env: &mut Environment<'_>) -> Result<(), Exit> {
    let mut properties = settings::command_config(options, &COMMAND_CONFIG)?;
    checks::bootstrap(options, &SERVER, &CONTROLLER, &mut properties)?;
    let cluster = connect::cluster(&properties, env)?;
    connect::block_on(async {
        match (options.has(&ADD), options.has(&REMOVE)) {
            (true, _) => add(&cluster, options, env).await,
            (_, true) => remove(&cluster, options, env).await,
            _ => list(&cluster, options, env).await,
        }
    })?
}

async fn add(cluster: &Cluster, options: &Options, env: &mut Environment<'_>) -> Result<(), Exit> {
    let not_specific = |pattern| {
        let name = selection::pattern_name(pattern);
        Exit::usage(format!("A '--resource-pattern-type' value of '{name}' is not valid when adding acls."))
    };
    let pattern_type = |pattern| match pattern {
        PatternFilter::Exactly(pattern_type) => Ok(pattern_type),
        other => Err(not_specific(other)),
    };
    pattern_type(selection::pattern(options)?)?;
    let selected = selection::entries(options)?;
    if selected.iter().any(|(_, entries)| entries.is_empty()) {
        return Err(Exit::usage(
            "You must specify one of: --allow-principal, --deny-principal when trying to add ACLs.",
        ));
    }
    for (resources, entries) in selected {
        let existing =
            describe_acls(cluster, &resources.filter(None)).await.map_err(thrown("describeAcls"))?;
        let resource_type = resources.resource_type;
        let name = resources.name.to_owned();
        let pattern = ResourcePattern { resource_type, name, pattern_type: pattern_type(resources.pattern)? };
        let bindings = entries.into_iter().map(|entry| AclBinding { pattern: pattern.clone(), entry });
        let (old, new): (Vec<_>, Vec<_>) = bindings.partition(|binding| existing.contains(binding));
        old.iter().try_for_each(|binding| writeln!(env.out, "Acl {binding} already exists."))?;
        if !new.is_empty() {
            let entries = lines(new.iter().map(|binding| &binding.entry));
            writeln!(env.out, "Adding ACLs for resource `{pattern}`: \n {entries}")?;
            all(create_acls(cluster, &new).await).map_err(thrown("createAcls"))?;
        }
    }
    Ok(())
}

async fn remove(cluster: &Cluster, options: &Options, env: &mut Environment<'_>) -> Result<(), Exit> {
    for (resources, entries) in selection::entries(options)? {
        let (question, filters) = match entries.is_empty() {
            true => ("delete all ACLs for".to_owned(), vec![resources.filter(None)]),
            false => (
                format!("remove ACLs: \n {} from", lines(&entries)),
                entries.iter().map(|entry| resources.filter(Some(entry))).collect(),
            ),
        };
        let question = format!("Are you sure you want to {question} resource filter `{resources}`? (y/n)");
        if options.has(&FORCE) || confirms(&question, env)? {
            all(delete_acls(cluster, &filters).await).map_err(thrown("deleteAcls"))?;
        }
    }
    Ok(())
}

/// As Kafka's tool, this one fails without a terminal.
fn confirms(question: &str, env: &mut Environment<'_>) -> Result<bool, Exit> {
    writeln!(env.out, "{question}")?;
    env.out.flush()?;
    if !env.is_interactive {
        let message =
            "There is no terminal to read the answer from; use --force to remove ACLs without a question";
        return Err(Exception::new("java.lang.IllegalStateException", message).into());
    }
    let mut response = String::new();
    env.input.read_line(&mut response)?;
    Ok(response.trim_end_matches(['\r', '\n']).eq_ignore_ascii_case("y"))
}

async fn list(cluster: &Cluster, options: &Options, env: &mut Environment<'_>) -> Result<(), Exit> {
    let mut filters: Vec<_> =
        selection::resources(options)?.into_iter().map(|found| found.filter(None)).collect();
    if filters.is_empty() {
        filters.push(AclFilter::default());
    }
    let principals: BTreeSet<_> = settings::principals(options, &PRINCIPAL)?.into_iter().collect();
    let mut bindings = BTreeSet::new();
    for filter in &filters {
        bindings.extend(describe_acls(cluster, filter).await.map_err(thrown("describeAcls"))?);
    }
    if principals.is_empty() {
        print_by_resource(bindings.iter(), env)?;
    }
    for principal in principals.iter().map(ToString::to_string) {
        writeln!(env.out, "ACLs for principal `{principal}`")?;
        print_by_resource(bindings.iter().filter(|binding| binding.entry.principal == principal), env)?;
    }
    Ok(())
}

fn print_by_resource<'a>(
    bindings: impl Iterator<Item = &'a AclBinding>,
    env: &mut Environment<'_>,
) -> io::Result<()> {
    let mut by_resource = BTreeMap::<_, Vec<_>>::new();
    bindings.for_each(|binding| by_resource.entry(&binding.pattern).or_default().push(&binding.entry));
    let print =
        |(pattern, entries)| writeln!(env.out, "Current ACLs for resource `{pattern}`:\n{}", lines(entries));
    by_resource.into_iter().try_for_each(print)
}

fn lines<'a>(entries: impl IntoIterator<Item = &'a AclEntry>) -> String {
    entries.into_iter().map(|entry| format!("\t{entry}\n")).collect()
}

/// The first fault of a request or of one of its items.
fn all<T>(results: Result<Vec<Result<T, ClientFault>>, ClientFault>) -> Result<(), ClientFault> {
    results?.into_iter().try_for_each(|result| result.map(drop))
}

fn thrown(call: &str) -> impl Fn(ClientFault) -> Exception {
    move |fault| Exception::of_fault(fault, call).in_future()
}
