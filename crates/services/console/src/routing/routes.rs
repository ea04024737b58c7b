//! The table of routes, and the ways to add a handler to it.
//!
//! The parameters of path and query, and the fields of a body, fill one struct: the handler's input.

use std::rc::Rc;

use klamm_http::{Method, Reply, Request, Response, Status};
use klamm_operations::change::perform;
use klamm_operations::{Change, Changed, Fault, Mode, Result};
use schemars::{JsonSchema, SchemaGenerator};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;

use super::call::Call;
use super::dispatch::{self, Handler};
use super::input::Input;
use super::openapi;
use super::responses::{JSON, text};
use super::route::{Handle, Kind, Route, SchemaOf};
use super::streams::{self, Download, Events, Produce};
use crate::access::Sender;
use crate::context::Context;

/// A result, and the value of `Set-Cookie`.
pub type WithCookie<T> = (T, Option<String>);

/// The input of a handler.
pub trait In: DeserializeOwned + JsonSchema + 'static {}
impl<T: DeserializeOwned + JsonSchema + 'static> In for T {}

/// The result of a handler.
pub trait Out: Serialize + JsonSchema + 'static {}
impl<T: Serialize + JsonSchema + 'static> Out for T {}

#[derive(Default)]
pub struct Routes(Vec<Route<Handler>>);

// Each method is compiled for each of its routes, so it only converts the input and the result.
impl Routes {
    /// Adds a question.
    pub fn get<I: In, O: Out>(
        &mut self,
        path: &'static str,
        summary: &'static str,
        handler: impl AsyncFn(Call, I) -> Result<O> + Copy + 'static,
    ) {
        let handle: Handle<Call> = Box::new(move |call, input, _| {
            Box::pin(async move { reply(handler(call, parse(input)?).await) })
        });
        self.add(Method::Get, path, summary, Kind::Question, types::<I, O>(), Handler::OfUser(handle));
    }

    /// Adds a question whose response has records.
    pub fn records<I: In, O: Out>(
        &mut self,
        path: &'static str,
        summary: &'static str,
        handler: impl AsyncFn(Call, I) -> Result<O> + Copy + 'static,
    ) {
        self.get(path, summary, handler);
        if let Some(added) = self.0.last_mut() {
            added.kind = Kind::Records;
        }
    }

    /// Adds a change, which `?dry_run=true` only tries.
    pub fn change<C: Change + In>(&mut self, method: Method, path: &'static str, summary: &'static str)
    where
        C::Outcome: 'static,
    {
        let handle: Handle<Call> = Box::new(|call, input, mode| {
            Box::pin(async move { reply(perform(&parse::<C>(input)?, call.cluster(), mode).await) })
        });
        self.add(
            method,
            path,
            summary,
            Kind::Change,
            types::<C, Changed<C::Outcome>>(),
            Handler::OfUser(handle),
        );
    }

    /// Adds a change that needs more than a cluster. In a dry run the handler must change nothing.
    pub fn action<I: In, O: Out>(
        &mut self,
        method: Method,
        path: &'static str,
        summary: &'static str,
        handler: impl AsyncFn(Call, I, Mode) -> Result<O> + Copy + 'static,
    ) {
        let handle: Handle<Call> = Box::new(move |call, input, mode| {
            Box::pin(async move { reply(handler(call, parse(input)?, mode).await) })
        });
        self.add(method, path, summary, Kind::Change, types::<I, O>(), Handler::OfUser(handle));
    }

    /// Adds server-sent events. The handler is dropped when the client leaves.
    pub fn events<I: In, T: Out>(
        &mut self,
        path: &'static str,
        summary: &'static str,
        handler: impl AsyncFn(Call, I, Events<T>) -> Result<()> + Copy + 'static,
    ) {
        let handle: Handle<Call> = Box::new(move |call, input, _| {
            Box::pin(async move {
                let own = call.clone();
                let input = parse(input)?;
                let produce: Produce<Events<T>> =
                    Box::new(move |events| Box::pin(async move { handler(own, input, events).await }));
                streams::events(call, produce).await
            })
        });
        self.add(Method::Get, path, summary, Kind::Events, types::<I, T>(), Handler::OfUser(handle));
    }

    /// Adds a file that is sent while it is produced. The handler is dropped when the client leaves.
    pub fn download<I: In>(
        &mut self,
        path: &'static str,
        summary: &'static str,
        handler: impl AsyncFn(Call, I, Download) -> Result<()> + Copy + 'static,
    ) {
        let handle: Handle<Call> = Box::new(move |call, input, _| {
            Box::pin(async move {
                let own = call.clone();
                let input = parse(input)?;
                let produce: Produce<Download> =
                    Box::new(move |download| Box::pin(async move { handler(own, input, download).await }));
                streams::download(call, produce).await
            })
        });
        self.add(Method::Get, path, summary, Kind::Download, types::<I, ()>(), Handler::OfUser(handle));
    }

    /// Adds a route that needs no login.
    pub(crate) fn public<I: In, O: Out>(
        &mut self,
        method: Method,
        path: &'static str,
        summary: &'static str,
        handler: impl AsyncFn(Rc<Context>, Sender, I) -> Result<WithCookie<O>> + Copy + 'static,
    ) {
        let handle: Handle<(Rc<Context>, Sender)> = Box::new(move |(context, sender), input, _| {
            Box::pin(async move {
                let (output, cookie) = handler(context, sender, parse(input)?).await?;
                json_reply(text(&output), cookie)
            })
        });
        self.add(method, path, summary, Kind::Public, types::<I, O>(), Handler::Public(handle));
    }

    fn add(
        &mut self,
        method: Method,
        path: &'static str,
        summary: &'static str,
        kind: Kind,
        [input, output]: [SchemaOf; 2],
        handler: Handler,
    ) {
        let is_safe = matches!(method, Method::Get | Method::Head);
        assert!(kind != Kind::Change || !is_safe, "{path}: GET must not change anything");
        self.0.push(Route { method, path, summary, kind, input: Input::of(input), output, handler });
    }

    pub(crate) async fn respond(&self, context: &Rc<Context>, request: Request) -> Result<Reply> {
        dispatch::respond(&self.0, context, request).await
    }

    /// The OpenAPI document.
    pub(crate) fn document(&self) -> Value {
        openapi::document(&self.0)
    }
}

/// The schemas of a handler's input and result.
fn types<I: In, O: Out>() -> [SchemaOf; 2] {
    [SchemaGenerator::subschema_for::<I>, SchemaGenerator::subschema_for::<O>]
}

fn parse<I: In>(input: Value) -> Result<I> {
    serde_json::from_value(input).map_err(Fault::invalid)
}

fn reply<O: Out>(output: Result<O>) -> Result<Reply> {
    match output {
        Ok(output) => json_reply(text(&output), None),
        Err(fault) => Err(fault),
    }
}

fn json_reply(text: Result<String>, cookie: Option<String>) -> Result<Reply> {
    let mut response = Response::new(Status::Ok, JSON, text?);
    response.fields.extend(cookie.map(|cookie| ("set-cookie", cookie)));
    Ok(response.into())
}
