//! Shows a search in the terminal, or as a web page on loopback. Everything in an event was written by strangers.

use std::rc::Rc;

use klamm_base::percent::decode;
use klamm_http::{Options, Request, Response, Status};
use serde_json::Value;
use tokio::net::TcpListener;
use tokio::task::LocalSet;

use crate::Outcome;
use crate::opensearch::OpenSearch;

const COLUMNS: [&str; 4] = ["wiki", "title", "user", "comment"];

const STYLE: &str = "body { font: 15px sans-serif; margin: 24px; color: #222 } h1 { font-size: 20px }
    input, button { font: inherit; padding: 4px 10px } table { border-collapse: collapse; width: 100% }
    th, td { text-align: left; padding: 5px 16px 5px 0; border-bottom: 1px solid #ddd; overflow-wrap: anywhere }";

pub async fn print(opensearch: &OpenSearch, words: &str) -> Outcome {
    let (events, total) = opensearch.search(words).await?;
    println!("{total} changes match {words:?}");
    for event in &events {
        // Control characters could give commands to the terminal.
        let [wiki, title, user, comment] = cells(event).map(|text| text.replace(char::is_control, " "));
        println!("  {wiki:<12.12} {title:<32.32} {user:<14.14} {comment:.44}");
    }
    Ok(())
}

pub async fn serve(opensearch: OpenSearch, port: u16) -> Outcome {
    let listener =
        TcpListener::bind(("127.0.0.1", port)).await.map_err(|fault| format!("port {port}: {fault}"))?;
    println!("search on http://{}/", listener.local_addr()?);
    let handler = async move |request: Request| {
        let words =
            decode(&request.head.parameter("q").unwrap_or_default().replace('+', " ")).unwrap_or_default();
        match opensearch.search(&words).await {
            Ok((events, total)) => {
                Response::new(Status::Ok, "text/html; charset=utf-8", page(&words, &events, total))
                    .with_field("content-security-policy", "default-src 'none'; style-src 'unsafe-inline'")
            }
            Err(fault) => Response::text(Status::ServiceUnavailable, fault.to_string()),
        }
    };
    let options = Rc::new(Options::new("127.0.0.1"));
    LocalSet::new().run_until(klamm_http::serve(listener, options, Rc::new(handler))).await;
    Ok(())
}

fn page(words: &str, events: &[Value], total: u64) -> String {
    let row = |tag, cells: [&str; 4]| cells.map(|text| format!("<{tag}>{}</{tag}>", escaped(text))).concat();
    let rows: String = events.iter().map(|event| format!("<tr>{}</tr>\n", row("td", cells(event)))).collect();
    format!(
        r#"<!doctype html>
<html lang="en"><title>Recent changes</title><style>{STYLE}</style>
<h1>Recent changes: event stream → Klamm → OpenSearch</h1>
<form><input name="q" value="{words}" size="40" aria-label="Words"> <button>Search</button></form>
<p>{total} changes match. The newest:</p>
<table><tr>{head}</tr>
{rows}</table></html>
"#,
        words = escaped(words),
        head = row("th", COLUMNS),
    )
}

fn cells(event: &Value) -> [&str; 4] {
    COLUMNS.map(|name| event[name].as_str().unwrap_or_default())
}

fn escaped(text: &str) -> String {
    text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;").replace('"', "&quot;")
}
