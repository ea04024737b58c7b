//! `kafka-features`: describes and changes the features of a cluster (Kafka: `FeatureCommand`).

use std::collections::BTreeMap;
use std::io;

use klamm_client_core::Cluster;
use klamm_client_core::admin::features::{UpgradeType, describe_features, update_features};
use klamm_metadata::MetadataVersion;
use klamm_metadata::feature::FEATURES;
use klamm_tool_base::Environment;
use klamm_tool_base::cluster::connect;
use klamm_tool_base::cluster::settings;
use klamm_tool_base::command_line::argparse::{
    ArgOpt, ArgParser, ArgTakes, Matches, Parsed, UsageFault, expand_files,
};
use klamm_tool_base::command_line::exit::{Ending, Exit, Thrown};
use klamm_tool_base::exception::Exception;

use crate::commands::storage::versions;

const FEATURES_TOOL: ArgParser = ArgParser {
    prog: "kafka-features",
    description: "Describes and changes the features of a cluster.",
    options: &[settings::SERVER, settings::CONTROLLER, settings::COMMAND_CONFIG],
    subcommands: &[
        ("describe", "Print the supported and the finalized feature levels."),
        ("upgrade", "Raise feature levels."),
        ("downgrade", "Lower feature levels."),
        ("disable", "Disable features (level 0)."),
        ("version-mapping", "Print the feature levels of a release, by default the newest."),
        ("feature-dependencies", "Print the dependencies of feature levels."),
    ],
    metavar: None,
};
const NODE_ID: ArgOpt =
    ArgOpt::long_only("node-id", ArgTakes::Integer, "Id of the node to describe; by default any node.");
const METADATA: ArgOpt = ArgOpt::long_only(
    "metadata",
    ArgTakes::Value,
    "(DEPRECATED) Release that sets metadata.version; use --release-version.",
);
const RELEASE: ArgOpt = ArgOpt::long_only(
    "release-version",
    ArgTakes::Value,
    "Release whose feature levels to use, such as 4.4-IV2.",
);
const FEATURE: ArgOpt = ArgOpt::long_only(
    "feature",
    ArgTakes::Values,
    "Feature and level, such as metadata.version=5; may be repeated.",
);
const DISABLED: ArgOpt =
    ArgOpt::long_only("feature", ArgTakes::Values, "Name of the feature; may be repeated.");
const UNSAFE: ArgOpt = ArgOpt::long_only("unsafe", ArgTakes::Nothing, "Allow a change that loses metadata.");
const DRY_RUN: ArgOpt =
    ArgOpt::long_only("dry-run", ArgTakes::Nothing, "Only check whether the change is possible.");

const fn sub(prog: &'static str, options: &'static [ArgOpt]) -> ArgParser {
    ArgParser { prog, description: "", options, subcommands: &[], metavar: None }
}

const DESCRIBE: ArgParser = sub("kafka-features describe", &[NODE_ID]);
const UPGRADE: ArgParser = sub("kafka-features upgrade", &[METADATA, RELEASE, FEATURE, DRY_RUN]);
const DOWNGRADE: ArgParser = sub("kafka-features downgrade", &[METADATA, RELEASE, FEATURE, UNSAFE, DRY_RUN]);
const DISABLE: ArgParser = sub("kafka-features disable", &[DISABLED, UNSAFE, DRY_RUN]);
const MAPPING: ArgParser = sub("kafka-features version-mapping", &[RELEASE]);
const DEPENDENCIES: ArgParser = sub("kafka-features feature-dependencies", &[FEATURE.required()]);

/// What the tool prints when it ends early.
const ENDING: Ending<'_> = Ending::argparse(&FEATURES_TOOL).catching(Thrown::Message(""));

/// One run of the tool: 0 or 1.
pub fn run(arguments: &[String], env: &mut Environment<'_>) -> io::Result<u8> {
    let (command, common, matches) = match parse(arguments) {
        Ok(Ok(parsed)) => parsed,
        Ok(Err(help)) => return write!(env.out, "{help}").map(|()| 0),
        Err(fault) => {
            return write!(env.err, "Command line error: {fault}. Type --help for help.").map(|()| 1);
        }
    };
    let ended = perform(command, &common, &matches, env).map(|()| 0);
    ENDING.report(ended, env)
}

type Words = (&'static str, Matches, Matches);

/// The sub-command with the options before and after it, or the help that is asked for.
fn parse(arguments: &[String]) -> Result<Result<Words, String>, UsageFault> {
    let arguments = expand_files(arguments, |path| std::fs::read_to_string(path).ok())?;
    let Some(command) = FEATURES_TOOL.command(&arguments)? else {
        return Ok(Err(FEATURES_TOOL.help(&FEATURES_TOOL)));
    };
    let parser = match command.name {
        "describe" => &DESCRIBE,
        "upgrade" => &UPGRADE,
        "downgrade" => &DOWNGRADE,
        "disable" => &DISABLE,
        "version-mapping" => &MAPPING,
        _ => &DEPENDENCIES,
    };
    Ok(match parser.parse(command.rest)? {
        Parsed::Matches(matches) => Ok((command.name, command.options, matches)),
        Parsed::Help => Err(parser.help(&FEATURES_TOOL)),
    })
}

fn perform(
    command: &str,
    common: &Matches,
    matches: &Matches,
    env: &mut Environment<'_>,
) -> Result<(), Exit> {
    let of_storage = |fault: crate::commands::storage::StorageFault| Exit::line(fault.to_string());
    match command {
        "version-mapping" => return versions::mapping(matches, env.out).map_err(of_storage),
        "feature-dependencies" => return versions::dependencies(matches, env.out).map_err(of_storage),
        _ => {}
    }
    if !common.is_given(settings::SERVER.long) && !common.is_given(settings::CONTROLLER.long) {
        // Kafka ends this line without a line end.
        write!(
            env.err,
            "Command line error: You must specify either --bootstrap-controller or --bootstrap-server.. Type --help for \
             help."
        )?;
        return Err(Exit::Code(1));
    }
    let cluster = connect::cluster(
        &settings::bootstrap_properties(common.value(settings::COMMAND_CONFIG.long), common)?,
        env,
    )?;
    if command == "describe" {
        return connect::block_on(describe(&cluster, matches, env))?;
    }
    let kind = match command {
        "upgrade" => UpgradeType::Upgrade,
        _ if matches.is_given(UNSAFE.long) => UpgradeType::UnsafeDowngrade,
        _ => UpgradeType::SafeDowngrade,
    };
    let updates = match command {
        "disable" => disabled(matches, kind)?,
        _ => updates(matches, kind, env)?,
    };
    if updates.is_empty() {
        return Err(Exit::line(format!("You must specify at least one feature to {command}")));
    }
    connect::block_on(update(&cluster, command, &updates, matches.is_given(DRY_RUN.long), env))?
}

async fn describe(cluster: &Cluster, matches: &Matches, env: &mut Environment<'_>) -> Result<(), Exit> {
    let node_id: Option<i32> = matches.value(NODE_ID.long).and_then(|id| id.parse().ok());
    if let Some(node_id) = node_id.filter(|id| *id < 0) {
        let why = format!("Invalid node id {node_id}: must be non-negative.");
        return Err(Exception::illegal_argument(why).into());
    }
    let features = describe_features(cluster, node_id).await;
    let features = features.map_err(|fault| Exception::of_fault(fault, "describeFeatures").in_future())?;
    let epoch = features.epoch.map_or_else(|| "-".to_owned(), |epoch| epoch.to_string());
    for (name, (min, max)) in &features.supported {
        let finalized = features.finalized.get(name).copied().unwrap_or_default();
        let [min, max, finalized] = [*min, *max, finalized].map(|level| shown(name, level));
        writeln!(
            env.out,
            "Feature: {name:<40}  SupportedMinVersion: {min:<15}  SupportedMaxVersion: {max:<15}  \
             FinalizedVersionLevel: {finalized:<15}  Epoch: {epoch}"
        )?;
    }
    Ok(())
}

/// A level as Kafka prints it: metadata.version by its release.
fn shown(feature: &str, level: i16) -> String {
    if feature != MetadataVersion::FEATURE_NAME {
        return level.to_string();
    }
    MetadataVersion::from_level(level)
        .map_or_else(|| format!("UNKNOWN {level}"), |version| version.name().to_owned())
}

type Updates = BTreeMap<String, (i16, UpgradeType)>;

fn updates(matches: &Matches, kind: UpgradeType, env: &mut Environment<'_>) -> Result<Updates, Exit> {
    let metadata = matches.value(METADATA.long);
    let features = matches.values(FEATURE.long);
    let release = |name: &str| versions::known(name).map_err(|fault| Exit::line(fault.to_string()));
    let mut updates = Updates::new();
    if let Some(name) = matches.value(RELEASE.long) {
        if metadata.is_some() || !features.is_empty() {
            return Err(Exit::line("Can not specify `release-version` with other feature flags."));
        }
        let (version, level) = release(name)?;
        updates.insert(MetadataVersion::FEATURE_NAME.to_owned(), (level, kind));
        for feature in FEATURES {
            let level = feature.default_level(version);
            if kind != UpgradeType::Upgrade || level > 0 {
                updates.insert(feature.name.to_owned(), (level, kind));
            }
        }
        return Ok(updates);
    }
    if let Some(name) = metadata {
        writeln!(env.out, " `metadata` flag is deprecated and may be removed in a future release.")?;
        updates.insert(MetadataVersion::FEATURE_NAME.to_owned(), (release(name)?.1, kind));
    }
    for text in features {
        let (name, level) = name_and_level(text)?;
        add(&mut updates, name, level, kind)?;
    }
    Ok(updates)
}

fn disabled(matches: &Matches, kind: UpgradeType) -> Result<Updates, Exit> {
    let mut updates = Updates::new();
    matches.values(FEATURE.long).iter().try_for_each(|name| add(&mut updates, name, 0, kind))?;
    Ok(updates)
}

fn add(updates: &mut Updates, name: &str, level: i16, kind: UpgradeType) -> Result<(), Exit> {
    match updates.insert(name.to_owned(), (level, kind)) {
        Some(_) => Err(Exit::line(format!("Feature {name} was specified more than once."))),
        None => Ok(()),
    }
}

fn name_and_level(text: &str) -> Result<(&str, i16), Exit> {
    let refused = |why: String| Exit::line(format!("Can't parse feature=level string {text}: {why}"));
    let (name, level) = text.split_once('=').ok_or_else(|| refused("equals sign not found.".to_owned()))?;
    let level = level.trim();
    let parsed = level.parse().map_err(|_| refused(format!("unable to parse {level} as a short.")))?;
    Ok((name.trim(), parsed))
}

async fn update(
    cluster: &Cluster,
    command: &str,
    updates: &Updates,
    dry_run: bool,
    env: &mut Environment<'_>,
) -> Result<(), Exit> {
    let updated = update_features(cluster, updates, dry_run).await;
    // All of them have the same result.
    let refusal = updated.err().map(|fault| Exception::of_fault(fault, "updateFeatures"));
    for (name, (level, _)) in updates {
        let is_disabled = command == "disable";
        match &refusal {
            Some(why) => {
                let helper = if dry_run { "Can not" } else { "Could not" };
                let end = if is_disabled { String::new() } else { format!(" to {level}") };
                writeln!(env.out, "{helper} {command} {name}{end}. {}", why.message())?;
            }
            None => {
                let verb = if dry_run { "can be" } else { "was" };
                let end = if is_disabled { "d".to_owned() } else { format!("d to {level}") };
                writeln!(env.out, "{name} {verb} {command}{end}.")?;
            }
        }
    }
    match refusal {
        Some(_) => Err(Exit::line(format!("{0} out of {0} operation(s) failed.", updates.len()))),
        None => Ok(()),
    }
}
