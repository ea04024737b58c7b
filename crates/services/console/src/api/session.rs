//! Logging in and out, and what the pages must know about their console.

use std::rc::Rc;

use klamm_operations::{Fault, FaultKind, Result};
use klamm_security::sasl::{Credentials, Mechanism};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::access::Sender;
use crate::context::Context;
use crate::routing::{Method, Routes, WithCookie};
use crate::user::User;

pub fn routes(api: &mut Routes) {
    api.public(Method::Get, "/session", "Describe the console and the present user", describe);
    api.public(Method::Post, "/session", "Log in, and get the cookie of a session", log_in);
    api.public(Method::Delete, "/session", "Log out", log_out);
}

/// The console and its present user.
#[derive(Serialize, JsonSchema)]
struct Session {
    /// Null before the login, and in a console without logins.
    user: Option<String>,
    /// Whether the API serves this client. Always true in a console without logins.
    logged_in: bool,
    login_required: bool,
    methods: Vec<LoginMethod>,
    /// Whether the console refuses all changes.
    read_only: bool,
    node_id: i32,
    cluster_id: String,
    /// Version of Klamm.
    version: &'static str,
    /// Whether the node has a Schema Registry.
    has_registry: bool,
    /// Whether the console knows a Kafka Connect cluster.
    has_connect: bool,
}

#[derive(Clone, Copy, PartialEq, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
enum LoginMethod {
    /// SCRAM or PLAIN.
    Password,
    /// OAUTHBEARER.
    Token,
}

/// Either `user` and `password`, or `token`.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct LoginRequest {
    user: Option<String>,
    password: Option<String>,
    /// An access token of OAuth.
    token: Option<String>,
}

async fn describe(context: Rc<Context>, sender: Sender, (): ()) -> Result<WithCookie<Session>> {
    let user = context.access.user(&sender).await.ok();
    Ok((session(&context, user.as_deref()), None))
}

async fn log_in(context: Rc<Context>, sender: Sender, login: LoginRequest) -> Result<WithCookie<Session>> {
    if context.options.logins.is_none() {
        return Err(Fault::new(FaultKind::Unsupported, "this console needs no login"));
    }
    let credentials = match (login.user, login.password, login.token) {
        (Some(user), Some(password), None) => Credentials::Basic { user, password },
        (None, None, Some(token)) => {
            Credentials::Bearer(token.trim().trim_start_matches("Bearer ").to_owned())
        }
        _ => return Err(Fault::invalid("a login needs either user and password, or token")),
    };
    let (user, cookie) = context.access.log_in(credentials, &sender).await?;
    Ok((session(&context, Some(&user)), Some(cookie)))
}

async fn log_out(context: Rc<Context>, sender: Sender, (): ()) -> Result<WithCookie<Session>> {
    Ok((session(&context, None), Some(context.access.log_out(&sender))))
}

fn session(Context { options, .. }: &Context, user: Option<&User>) -> Session {
    let mechanisms = options.logins.iter().flat_map(|logins| &logins.mechanisms);
    let is_offered = |method: &LoginMethod| mechanisms.clone().any(|it| method_of(*it) == Some(*method));
    Session {
        user: user.and_then(User::name).map(str::to_owned),
        logged_in: user.is_some() || options.logins.is_none(),
        login_required: options.logins.is_some(),
        methods: [LoginMethod::Password, LoginMethod::Token].into_iter().filter(is_offered).collect(),
        read_only: options.settings.is_read_only,
        node_id: options.node_id,
        cluster_id: options.cluster_id.clone(),
        version: env!("CARGO_PKG_VERSION"),
        has_registry: options.registry.is_some(),
        has_connect: options.workers.is_some(),
    }
}

fn method_of(mechanism: Mechanism) -> Option<LoginMethod> {
    match mechanism {
        Mechanism::Plain | Mechanism::Scram(_) => Some(LoginMethod::Password),
        Mechanism::OAuthBearer => Some(LoginMethod::Token),
        _ => None,
    }
}
