//! Throttle times compared with Kafka's, and the properties that operators rely on.

use klamm_base::Mono;
use klamm_config::quotas::{QuotaSettings, QuotaWindow};
use proptest::prelude::*;

use super::accounts::Accounts;
use super::addresses::{AddressQuotas, parse_address};
use super::clients::{Admitted, ClientQuotas, FetchCharge};
use super::kind::QuotaKind;
use super::limits::{Client, Limits, Name};

const WINDOW: QuotaWindow = QuotaWindow { samples: 11, sample_ms: 1000 };
const ALICE: Client<'static> = Client { user: "alice", client_id: "x" };

fn settings(window: QuotaWindow) -> QuotaSettings {
    QuotaSettings { window, controller_window: window, bytes_max: 0, usage_bytes_max: 65_536 }
}

fn at(ms: i64) -> Mono {
    Mono::ZERO.plus_ms(ms)
}

/// Each client id has this quota.
fn quotas(kind: QuotaKind, limit: f64) -> ClientQuotas {
    let (mut quotas, mut limits) = (ClientQuotas::new(kind, &settings(WINDOW)), Limits::default());
    limits.set(Name::Absent, Name::Default, limit);
    quotas.set_limits(limits);
    quotas
}

fn fetch(bytes: usize) -> FetchCharge {
    FetchCharge { bytes, is_throttled: false }
}

fn name(word: &str) -> Name<'_> {
    match word {
        "-" => Name::Absent,
        "*" => Name::Default,
        name => Name::Exact(name),
    }
}

/// Returns the outcome of the request in a line of the recorded file.
fn replay(quotas: &mut ClientQuotas, words: &[&str]) -> String {
    let number = |at: usize| words[at].parse::<usize>().expect("a number");
    let (now, client, amount) =
        (at(number(1) as i64), Client { user: words[2], client_id: words[3] }, number(4));
    let admitted = |throttle_ms| Admitted { is_admitted: true, throttle_ms };
    let Admitted { is_admitted, throttle_ms } = match words[0] {
        "produce" => admitted(quotas.charge_bytes(client, amount, now)),
        "fetch" => {
            // Kafka sends no throttled response, however large it is.
            let fetch = FetchCharge { bytes: amount, is_throttled: words[5] != "0" };
            admitted(quotas.admit_fetch(client, fetch, now).throttle_ms)
        }
        "request" => admitted(quotas.charge_time(client, amount as u64 * 10_000, now)),
        mode => quotas.admit_mutations(client, amount, mode == "strict", now),
    };
    format!("{throttle_ms}{}", if is_admitted { "" } else { " refused" })
}

/// `tests/data/QuotaFacts.java` has recorded the file.
#[test]
fn throttle_times_are_those_of_kafka() {
    let (mut throttled, recorded) = (0, include_str!("../../tests/data/kafka-4.4.0-quotas.txt"));
    for case in recorded.split("case ").skip(1) {
        let mut lines = case.lines().map(|line| line.split(' ').collect::<Vec<_>>());
        let head = lines.next().expect("a head");
        let window = QuotaWindow {
            samples: head[1].parse().expect("samples"),
            sample_ms: 1000 * head[2].parse::<i64>().expect("seconds"),
        };
        let (mut quotas, mut limits) =
            (ClientQuotas::new(QuotaKind::Produce, &settings(window)), Limits::default());
        for words in lines {
            if let ["quota", user, client_id, limit] = words[..] {
                limits.set(name(user), name(client_id), limit.parse().expect("a limit"));
                quotas.set_limits(limits.clone());
                continue;
            }
            assert_eq!(replay(&mut quotas, &words), words[5..].join(" "), "{words:?} of {head:?}");
            throttled += usize::from(words[5] != "0");
        }
    }
    assert!(throttled > 500, "{throttled} requests were throttled");
}

#[test]
fn the_most_specific_entity_counts() {
    let order = [
        ("alice", "x", ("alice", "x")),
        ("alice", "*", ("alice", "x")),
        ("alice", "-", ("alice", "")),
        ("*", "x", ("alice", "x")),
        ("*", "*", ("alice", "x")),
        ("*", "-", ("alice", "")),
        ("-", "x", ("", "x")),
        ("-", "*", ("", "x")),
    ];
    let mut limits = Limits::default();
    for (user, client_id) in [("bob", "x"), ("alice", "y"), ("-", "-")] {
        limits.set(name(user), name(client_id), 99.0);
    }
    limits.set(Name::Default, Name::Default, f64::NAN);
    assert_eq!(limits.find(ALICE), None);
    for (limit, (user, client_id, shared_by)) in (1..).map(f64::from).zip(order.into_iter().rev()) {
        limits.set(name(user), name(client_id), limit);
        let (found, sharing) = limits.find(ALICE).expect("a quota");
        assert_eq!((found, (&*sharing.user, &*sharing.client_id)), (limit, shared_by));
    }
}

#[test]
fn a_client_without_an_id_has_the_default_quota() {
    let client = Client { client_id: "", ..ALICE };
    assert_eq!(quotas(QuotaKind::Produce, 100.0).charge_bytes(client, 1_500, at(0)), 5_000);
}

#[test]
fn a_batch_above_the_quota_of_a_window_is_fetched_when_the_rest_is_within_it() {
    let mut quotas = quotas(QuotaKind::Fetch, 100.0);
    assert_eq!(quotas.fetch_bytes_max(ALICE), Some(1_000));
    assert_eq!(quotas.admit_fetch(ALICE, fetch(50), at(0)), Admitted::AT_ONCE);
    assert!(quotas.admit_fetch(ALICE, fetch(3_000), at(0)).is_admitted);
    assert!(!quotas.admit_fetch(ALICE, fetch(3_000), at(0)).is_admitted);
    let for_time = FetchCharge { bytes: 3_000, is_throttled: true };
    assert!(!quotas.admit_fetch(ALICE, for_time, at(20_000)).is_admitted);
    assert_eq!(
        quotas.admit_fetch(ALICE, fetch(3_000), at(20_000)),
        Admitted { is_admitted: true, throttle_ms: 20_000 }
    );
    assert!(!quotas.admit_fetch(ALICE, fetch(3_000), at(20_001)).is_admitted);
}

#[test]
fn a_flood_of_client_ids_has_bounded_memory_and_affects_no_active_client() {
    let mut quotas = quotas(QuotaKind::Produce, 100.0);
    assert_eq!(quotas.charge_bytes(ALICE, 2_000, at(0)), 10_000);
    for number in 0..10_000 {
        let client_id = format!("{number:0100}");
        assert_eq!(quotas.charge_bytes(Client { client_id: &client_id, ..ALICE }, 1_000, at(0)), 0);
        if number % 20 == 0 {
            assert_eq!(quotas.charge_bytes(ALICE, 0, at(0)), 10_000, "its usage is not forgotten");
        }
    }
    assert!(quotas.metrics(at(0)).count() < 65_536 / 500);
    quotas.set_limits(Limits::default());
    assert_eq!(quotas.metrics(at(0)).count(), 0);
}

#[test]
fn idle_accounts_are_forgotten() {
    const HOUR_MS: i64 = 3_600_000;
    let mut accounts: Accounts<&str, u8> = Accounts::new(1 << 20);
    *accounts.open("idle", 0, at(0)) = 1;
    *accounts.open("active", 0, at(0)) = 2;
    assert_eq!((*accounts.open("active", 0, at(HOUR_MS)), accounts.iter().count()), (2, 2));
    assert_eq!((*accounts.open("active", 0, at(2 * HOUR_MS)), accounts.iter().count()), (2, 1));
}

#[test]
fn each_address_has_its_own_rate_of_connections() {
    let address = |text| parse_address(text).expect("an address");
    let mut quotas = AddressQuotas::new(&settings(WINDOW));
    assert!((0..100).all(|_| quotas.admit(address("10.0.0.1"), at(0)).is_ok()));
    quotas.set_limits([
        (None, 1.0),
        (Some(address("[2001:DB8::1]")), 2.0),
        (Some(address("localhost")), 3.0),
    ]);
    for (client, burst, throttle_ms) in [
        ("10.0.0.1", 10, 1_000),
        ("10.0.0.2", 10, 1_000),
        ("2001:db8:0::1", 20, 500),
        ("::ffff:127.0.0.1", 30, 333),
    ] {
        let outcomes: Vec<_> =
            (0..100).map(|_| quotas.admit(client.parse().expect("an address"), at(0))).collect();
        assert_eq!(outcomes, [vec![Ok(()); burst], vec![Err(throttle_ms); 100 - burst]].concat(), "{client}");
    }
    assert_eq!(quotas.admit(address("10.0.0.1"), at(11_000)), Ok(()));
    assert_eq!(["gateway", "[10.0.0.1]", "10.0.0", ""].map(parse_address), [None; 4]);
}

proptest! {
    #![proptest_config(klamm_testing::proptest_config!(48))]

    /// Sends for ten minutes as fast as its throttle times allow. The tolerance is for the burst, and for the oldest sample,
    /// which leaves the window as a whole.
    #[test]
    fn a_greedy_client_gets_about_its_quota_randomized(
        kind in prop::sample::select(vec![QuotaKind::Produce, QuotaKind::Fetch, QuotaKind::ControllerMutation]),
        limit in 100..100_000usize,
        percents in prop::collection::vec(5..100usize, 1..8),
    ) {
        const SECONDS: i64 = 600;
        let (mut quotas, mut now_ms, mut got) = (quotas(kind, limit as f64), 0, 0);
        let mut amounts = percents.iter().map(|percent| limit * percent / 100).cycle();
        while now_ms < SECONDS * 1000 {
            let (amount, now) = (amounts.next().expect("a cycle"), at(now_ms));
            let admitted = match kind {
                QuotaKind::Fetch => quotas.admit_fetch(ALICE, fetch(amount), now),
                QuotaKind::ControllerMutation => quotas.admit_mutations(ALICE, amount, true, now),
                _ => Admitted { is_admitted: true, throttle_ms: quotas.charge_bytes(ALICE, amount, now) },
            };
            got += if admitted.is_admitted { amount } else { 0 };
            now_ms += 1 + i64::from(admitted.throttle_ms);
        }
        let share = got as f64 / (limit as f64 * SECONDS as f64);
        prop_assert!((0.85..1.15).contains(&share), "{share} of the quota");
    }

    #[test]
    fn extreme_values_give_valid_throttle_times_randomized(
        limit in prop::sample::select(vec![f64::MIN_POSITIVE, 1e-9, 1.0, 9e18, f64::MAX, f64::INFINITY]),
        samples in prop::sample::select(vec![1, 11, i32::MAX as u32]),
        seconds in prop::sample::select(vec![1, i64::from(i32::MAX)]),
        steps in prop::collection::vec((0..1u64 << 40, 0..usize::MAX >> 32), 1..20),
    ) {
        let window = QuotaWindow { samples, sample_ms: seconds * 1000 };
        let (mut quotas, mut limits) = (ClientQuotas::new(QuotaKind::Fetch, &settings(window)), Limits::default());
        limits.set(Name::Default, Name::Absent, limit);
        quotas.set_limits(limits);
        for (micros, amount) in steps {
            let now = Mono(micros);
            prop_assert!(quotas.charge_bytes(ALICE, amount, now) >= 0);
            prop_assert!(quotas.charge_time(ALICE, amount as u64, now) >= 0);
            prop_assert!(quotas.admit_fetch(ALICE, fetch(amount), now).throttle_ms >= 0);
            prop_assert!(quotas.admit_mutations(ALICE, amount, false, now).throttle_ms >= 0);
            prop_assert!(quotas.fetch_bytes_max(ALICE) >= Some(0));
        }
    }
}
