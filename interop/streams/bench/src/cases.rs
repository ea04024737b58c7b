//! The topologies. `Bench.java` has the same in Java.

use std::time::Duration;

use klamm_streams::{Builder, Data, JoinWindow, Sessions, Topic, Topology, Windows};

use crate::Result;
use crate::events::{Auction, Bid, HotItem, LocalItem, NewSeller, Person, Price};

const LINES: Topic<(), String> = Topic::new("lines");
const PERSONS: Topic<i64, Person> = Topic::new("persons");
const AUCTIONS: Topic<i64, Auction> = Topic::new("auctions");
/// The key is the auction.
const BIDS: Topic<i64, Bid> = Topic::new("bids");
const UPDATES: Topic<i64, Vec<u8>> = Topic::new("updates");

const WINDOW: Duration = Duration::from_secs(10);
/// A repartition topic mixes the times of a backlog. With late records, the results would depend on that order.
const GRACE: Duration = Duration::from_hours(1);

pub fn topology(name: &str, output: &str) -> Result<Topology> {
    let add = match name {
        "wordcount" => word_count,
        "q1" => currency_conversion,
        "q2" => selection,
        "q3" => local_items,
        "q5" => hot_items,
        "q7" => highest_bid,
        "q8" => new_sellers,
        "q11" => user_sessions,
        "updates" => updates,
        _ => return Err(format!("there is no topology {name}").into()),
    };
    let app = Builder::new();
    add(&app, output);
    Ok(app.build()?)
}

fn topic<K: Data, V: Data>(name: &str) -> Topic<K, V> {
    Topic::named(name)
}

fn word_count(app: &Builder, output: &str) {
    app.stream(&LINES)
        .flat_map(|line| line.split_whitespace().map(str::to_lowercase).collect::<Vec<_>>())
        .key_by(|word| word.clone())
        .count("counts")
        .to(&topic(output));
}

fn currency_conversion(app: &Builder, output: &str) {
    app.stream(&BIDS).map(|bid| Bid { price: bid.price * 908 / 1000, ..bid }).to(&topic(output));
}

fn selection(app: &Builder, output: &str) {
    app.stream(&BIDS)
        .filter(|bid| bid.auction % 123 == 0)
        .map(|bid| Price { auction: bid.auction, price: bid.price })
        .to(&topic(output));
}

fn local_items(app: &Builder, output: &str) {
    let is_local = |person: &Person| matches!(&*person.state, "or" | "id" | "ca");
    let sellers = app.stream(&PERSONS).filter(is_local).to_table("sellers");
    app.stream(&AUCTIONS)
        .filter(|auction| auction.category == 10)
        .to_table("items")
        .join_foreign("local", sellers, |_, auction| auction.seller)
        .map(|(auction, Person { name, city, state, .. })| LocalItem {
            name,
            city,
            state,
            auction: auction.id,
        })
        .to(&topic(output));
}

fn hot_items(app: &Builder, output: &str) {
    app.stream(&BIDS)
        .window(Windows::hopping(WINDOW, Duration::from_secs(2)))
        .count("counts")
        .updates()
        .map_entry(|window, bids| (window.start_ms, HotItem { auction: window.key, bids }))
        .reduce("hottest", |best, item| {
            if (item.bids, item.auction) > (best.bids, best.auction) {
                *best = item;
            }
        })
        .to(&topic(output));
}

fn highest_bid(app: &Builder, output: &str) {
    let keep_higher = |best: &mut Bid, bid: Bid| {
        if (bid.price, bid.auction) > (best.price, best.auction) {
            *best = bid;
        }
    };
    app.stream(&BIDS)
        .window(Windows::tumbling(WINDOW))
        .reduce("of-auction", keep_higher)
        .updates()
        .map_entry(|window, bid| (window.start_ms, bid))
        .reduce("highest", keep_higher)
        .to(&topic(output));
}

fn new_sellers(app: &Builder, output: &str) {
    let auctions = app.stream(&AUCTIONS).key_by(|auction| auction.seller);
    app.stream(&PERSONS)
        .join("new", auctions, JoinWindow::within(WINDOW).grace(GRACE))
        .map(|(person, auction)| NewSeller {
            name: person.name,
            auction: auction.id,
            reserve: auction.reserve,
        })
        .to(&topic(output));
}

fn user_sessions(app: &Builder, output: &str) {
    app.stream(&BIDS)
        .map_entry(|_, bid| (bid.bidder, bid.auction))
        .sessions(Sessions::gap(WINDOW).grace(GRACE))
        .count("sessions")
        .to(&topic(output));
}

/// The largest value of each key, which a repeated record does not change. The output is its end.
fn updates(app: &Builder, output: &str) {
    app.stream(&UPDATES)
        .reduce("largest", |largest, value| {
            if value > *largest {
                *largest = value;
            }
        })
        .updates()
        .map(|value| value[value.len() - 8..].to_vec())
        .to(&topic(output));
}
