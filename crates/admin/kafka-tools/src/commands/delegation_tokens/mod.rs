//! `kafka-delegation-tokens`: creates, renews, expires and describes tokens (Kafka: `DelegationTokenCommand`).

use std::io;
use std::time::Duration;

use klamm_base::base64;
use klamm_client_core::admin::delegation_tokens::{
    DelegationToken, NewToken, create_token, describe_tokens, expire_token, renew_token,
};
use klamm_client_core::{ClientFault, Cluster};
use klamm_java::java_list;

use klamm_tool_base::Environment;
use klamm_tool_base::cluster::{connect, settings};
use klamm_tool_base::command_line::exit::{Ending, Exit, Thrown};
use klamm_tool_base::command_line::jopt::{Kind, Opt, Options, Parser, checks};
use klamm_tool_base::exception::Exception;

const SERVER: Opt =
    Opt::new("bootstrap-server", "REQUIRED: Brokers to connect to, host:port,host:port.").takes("");
const COMMAND_CONFIG: Opt =
    Opt::new("command-config", "REQUIRED: Properties file for the client, which must authenticate itself.")
        .takes("");
const CREATE: Opt = Opt::new("create", "Create a token; needs --max-life-time-period.");
const RENEW: Opt = Opt::new("renew", "Extend a token; needs --hmac and --renew-time-period.");
const EXPIRE: Opt = Opt::new("expire", "End a token; needs --hmac and --expiry-time-period.");
const DESCRIBE: Opt =
    Opt::new("describe", "Print the tokens that the principals of --owner-principal own or may renew.");
const OWNER: Opt =
    Opt::new("owner-principal", "Owner, such as User:alice. May be repeated for --describe.").may_take("");
const RENEWER: Opt =
    Opt::new("renewer-principal", "Principal that may renew the token. May be repeated.").may_take("");
const MAX_LIFETIME: Opt = Opt::new(
    "max-life-time-period",
    "Maximum lifetime in ms; -1 means delegation.token.max.lifetime.ms of the cluster.",
)
.may_take("")
.of(Kind::Long);
const RENEW_PERIOD: Opt = Opt::new(
    "renew-time-period",
    "Time until the expiry in ms; -1 means delegation.token.expiry.time.ms of the cluster.",
)
.may_take("")
.of(Kind::Long);
const EXPIRY_PERIOD: Opt =
    Opt::new("expiry-time-period", "Time until the expiry in ms; -1 deletes the token at once.")
        .may_take("")
        .of(Kind::Long);
const HMAC: Opt = Opt::new("hmac", "HMAC of the token, in base64.").may_take("");
const PARSER: Parser = Parser::new(&[
    SERVER,
    COMMAND_CONFIG,
    CREATE,
    RENEW,
    EXPIRE,
    DESCRIBE,
    OWNER,
    RENEWER,
    MAX_LIFETIME,
    RENEW_PERIOD,
    EXPIRY_PERIOD,
    HMAC,
]);

/// Each action, the options that it needs, and those that it excludes.
const ACTIONS: [(Opt, &[&Opt], &[&Opt]); 4] = [
    (CREATE, &[&MAX_LIFETIME], &[&HMAC, &RENEW_PERIOD, &EXPIRY_PERIOD]),
    (RENEW, &[&HMAC, &RENEW_PERIOD], &[&RENEWER, &MAX_LIFETIME, &EXPIRY_PERIOD, &OWNER]),
    (EXPIRE, &[&HMAC, &EXPIRY_PERIOD], &[&MAX_LIFETIME, &RENEW_PERIOD, &OWNER]),
    (DESCRIBE, &[], &[&RENEW_PERIOD, &MAX_LIFETIME, &HMAC, &EXPIRY_PERIOD]),
];

/// What the tool prints when it ends early.
const ENDING: Ending<'_> = Ending::jopt(&PARSER).catching(Thrown::MessageAndTrace(""));

/// One run of the tool: 0 or 1.
pub fn run(arguments: &[String], env: &mut Environment<'_>) -> io::Result<u8> {
    let ended = perform(arguments, env).map(|()| 0);
    ENDING.report(ended, env)
}

fn perform(arguments: &[String], env: &mut Environment<'_>) -> Result<(), Exit> {
    let options = PARSER.parse(arguments)?;
    checks::maybe_print_help_or_version(
        &options,
        "This tool helps to create, renew, expire, or describe delegation tokens.",
    )?;
    let actions: Vec<_> = ACTIONS.iter().filter(|(action, ..)| options.has(action)).collect();
    let [(action, needed, excluded)] = actions[..] else {
        return Err(Exit::usage(
            "Command must include exactly one action: --create, --renew, --expire or --describe",
        ));
    };
    checks::check_required_args(&options, &[&SERVER, &COMMAND_CONFIG])?;
    checks::check_required_args(&options, needed)?;
    checks::check_invalid_args(&options, action, excluded)?;
    let mut properties = settings::command_config(&options, &COMMAND_CONFIG)?;
    properties.insert("bootstrap.servers".to_owned(), options.value(&SERVER)?.unwrap_or_default().to_owned());
    let cluster = connect::cluster(&properties, env)?;
    connect::block_on(async {
        match (options.has(&CREATE), options.has(&DESCRIBE)) {
            (true, _) => create(&cluster, &options, env).await,
            (_, true) => describe(&cluster, &options, env).await,
            _ => change_expiry(&cluster, &options, env).await,
        }
    })?
}

async fn create(cluster: &Cluster, options: &Options, env: &mut Environment<'_>) -> Result<(), Exit> {
    let renewers = settings::principals(options, &RENEWER)?;
    let max_ms = millis(options, &MAX_LIFETIME)?;
    let listed = java_list(&renewers);
    writeln!(
        env.out,
        "Calling create token operation with renewers :{listed} , max-life-time-period :{max_ms}"
    )?;
    let owner = settings::principals(options, &OWNER)?.into_iter().next();
    let new = NewToken { owner, renewers, max_lifetime: period(max_ms) };
    let token = create_token(cluster, &new).await.map_err(thrown("createDelegationToken"))?;
    writeln!(env.out, "Created delegation token with tokenId : {}", token.id)?;
    Ok(write!(env.out, "{}", table(&[token]))?)
}

/// `--renew` and `--expire`
async fn change_expiry(cluster: &Cluster, options: &Options, env: &mut Environment<'_>) -> Result<(), Exit> {
    let renews = options.has(&RENEW);
    let (verb, option) = if renews { ("renew", &RENEW_PERIOD) } else { ("expire", &EXPIRY_PERIOD) };
    let text = options.value(&HMAC)?.ok_or_else(|| no_value(&HMAC))?;
    let ms = millis(options, option)?;
    writeln!(env.out, "Calling {verb} token operation with hmac :{text} , {verb}-time-period :{ms}")?;
    let hmac = base64::decode_as_java(text)
        .ok_or_else(|| Exception::illegal_argument("The value of --hmac is not base64"))?;
    let expiry_ms = match renews {
        true => renew_token(cluster, &hmac, period(ms)).await.map_err(thrown("renewDelegationToken"))?,
        false => expire_token(cluster, &hmac, period(ms)).await.map_err(thrown("expireDelegationToken"))?,
    };
    Ok(write!(env.out, "Completed {verb} operation. New expiry date : {}", date(expiry_ms))?)
}

async fn describe(cluster: &Cluster, options: &Options, env: &mut Environment<'_>) -> Result<(), Exit> {
    let owners = settings::principals(options, &OWNER)?;
    match owners.is_empty() {
        true => writeln!(env.out, "Calling describe token operation for current user.")?,
        false => writeln!(env.out, "Calling describe token operation for owners: {}", java_list(&owners))?,
    }
    // Kafka's tool also sends an empty list, for which brokers return no tokens.
    let tokens = describe_tokens(cluster, Some(&owners)).await.map_err(thrown("describeDelegationToken"))?;
    Ok(write!(env.out, "Total number of tokens : {}{}", tokens.len(), table(&tokens))?)
}

/// An empty line precedes each row.
fn table(tokens: &[DelegationToken]) -> String {
    const WIDTHS: [usize; 8] = [15, 30, 15, 15, 25, 15, 15, 15];
    let titles = ["TOKENID", "HMAC", "OWNER", "REQUESTER", "RENEWERS", "ISSUEDATE", "EXPIRYDATE", "MAXDATE"];
    let cells = |token: &DelegationToken| {
        let DelegationToken { id, hmac, owner, requester, renewers, .. } = token;
        let [issue, expiry, max] = [token.issue_ms, token.expiry_ms, token.max_ms].map(date);
        [
            id.clone(),
            base64::encode(hmac),
            owner.to_string(),
            requester.to_string(),
            java_list(renewers),
            issue,
            expiry,
            max,
        ]
    };
    let row = |cells: [String; 8]| {
        let padded: Vec<String> =
            cells.iter().zip(WIDTHS).map(|(cell, width)| format!("{cell:width$}")).collect();
        format!("\n{}\n", padded.join(" "))
    };
    [titles.map(str::to_owned)].into_iter().chain(tokens.iter().map(cells)).map(row).collect()
}

/// Formats a time in the local time zone.
fn date(ms: i64) -> String {
    klamm_time::local_text("yyyy-MM-dd'T'HH:mm", ms)
}

fn millis(options: &Options, option: &Opt) -> Result<i64, Exit> {
    Ok(options.number(option)?.ok_or_else(|| no_value(option))?)
}

/// A negative number means the default.
fn period(ms: i64) -> Option<Duration> {
    u64::try_from(ms).ok().map(Duration::from_millis)
}

fn no_value(option: &Opt) -> Exception {
    let value = if option.kind == Kind::Long { "a number of milliseconds" } else { "a value" };
    Exception::illegal_argument(format!("Option --{} needs {value}", option.name))
}

fn thrown(call: &str) -> impl Fn(ClientFault) -> Exception {
    move |fault| Exception::of_fault(fault, call).in_future()
}
