//! Rates with the meaning that Kafka's meters give them (Yammer's `Meter`): averages over all time in which an event of a
//! minute ago, or of five or fifteen, weighs 1/e as much as one of this moment.
//!
//! Kafka renews them every five seconds. Here a scrape does, as if the rate had been constant since the last one, so that
//! they cost nothing without scrapes. Until they have been scraped for some minutes, what came before counts as even.

use std::collections::BTreeMap;

use klamm_base::Mono;

/// Seconds of the one-minute, five-minute and fifteen-minute rates.
const SPANS: [f64; 3] = [60.0, 300.0, 900.0];

/// Rates per second.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct MeterRates {
    pub mean: f64,
    /// Rates of the last one, five and fifteen minutes.
    pub recent: [f64; 3],
}

/// All meters, by name.
#[derive(Debug, Default)]
pub struct Meters {
    meters: BTreeMap<String, Meter>,
    /// When the scrape before ended; the start of the process before the first one.
    scraped_at: Mono,
}

#[derive(Debug)]
struct Meter {
    began_at: Mono,
    at: Mono,
    count: f64,
    recent: [f64; 3],
}

impl Meters {
    /// The rates of a counter. One that was not there at the last scrape has begun then.
    pub fn of_count(&mut self, name: String, count: f64, now: Mono) -> MeterRates {
        let began_at = self.scraped_at;
        let meter = self.meters.entry(name);
        // A counter that is smaller than before has begun again.
        let meter = meter.and_modify(|meter| {
            if count < meter.count {
                meter.count = 0.0
            }
        });
        let meter = meter.or_insert(Meter { began_at, at: began_at, count: 0.0, recent: [f64::NAN; 3] });
        let seconds = seconds(meter.at, now);
        meter.renew(if seconds > 0.0 { (count - meter.count) / seconds } else { 0.0 }, now);
        meter.count = count;
        let age = self::seconds(meter.began_at, now);
        MeterRates { mean: if age > 0.0 { count / age } else { 0.0 }, recent: meter.recent }
    }

    /// The same averages of a part that is measured instead of counted, for instance of the time that threads are idle.
    pub fn of_level(&mut self, name: String, level: f64, now: Mono) -> MeterRates {
        let began_at = self.scraped_at;
        let meter = self.meters.entry(name);
        let meter = meter.or_insert(Meter { began_at, at: began_at, count: 0.0, recent: [f64::NAN; 3] });
        let before = seconds(meter.began_at, meter.at);
        let since = seconds(meter.at, now);
        // `count` is the mean.
        meter.count = if before + since > 0.0 {
            (meter.count * before + level * since) / (before + since)
        } else {
            level
        };
        meter.renew(level, now);
        MeterRates { mean: meter.count, recent: meter.recent }
    }

    /// All meters were renewed; those that were not are forgotten.
    pub fn end_scrape(&mut self, now: Mono) {
        self.meters.retain(|_, meter| meter.at == now);
        self.scraped_at = now;
    }
}

impl Meter {
    /// `rate` is that since [`Meter::at`].
    fn renew(&mut self, rate: f64, now: Mono) {
        let seconds = seconds(self.at, now);
        for (recent, span) in self.recent.iter_mut().zip(SPANS) {
            let before = if recent.is_nan() { rate } else { *recent };
            *recent = rate + (before - rate) * (-seconds / span).exp();
        }
        self.at = now;
    }
}

fn seconds(from: Mono, to: Mono) -> f64 {
    to.micros_since(from) as f64 / 1_000_000.0
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(seconds: u64) -> Mono {
        Mono(seconds * 1_000_000)
    }

    /// Yammer's algorithm: every five seconds, with the count of these.
    fn yammer(rates: impl IntoIterator<Item = f64>, minutes: f64) -> f64 {
        let alpha = 1.0 - (-5.0 / 60.0 / minutes).exp();
        let mut average = None;
        for rate in rates {
            average = Some(average.map_or(rate, |before: f64| before + alpha * (rate - before)));
        }
        average.unwrap_or_default()
    }

    #[test]
    fn rates_are_those_of_yammer() {
        let mut meters = Meters::default();
        let mut count = 0.0;
        let mut last = MeterRates::default();
        // 100 per second for two minutes, then 10 per second for one; scraped every 15 seconds.
        for scrape in 1..=12 {
            count += 15.0 * if scrape <= 8 { 100.0 } else { 10.0 };
            last = meters.of_count("bytes".to_owned(), count, at(15 * scrape));
            meters.end_scrape(at(15 * scrape));
        }
        let rates = || std::iter::repeat_n(100.0, 24).chain(std::iter::repeat_n(10.0, 12));
        for (found, minutes) in last.recent.into_iter().zip([1.0, 5.0, 15.0]) {
            let expected = yammer(rates(), minutes);
            assert!((found - expected).abs() < 1e-6, "{minutes} minutes: {found} for {expected}");
        }
        assert!((last.recent[0] - 43.1).abs() < 0.1, "{last:?}");
        assert_eq!(last.mean, 70.0);
    }

    #[test]
    fn a_meter_begins_with_the_scrape_before_it_is_there() {
        let mut meters = Meters::default();
        let first = meters.of_count("old".to_owned(), 1_000.0, at(100));
        assert_eq!(first, MeterRates { mean: 10.0, recent: [10.0; 3] });
        meters.end_scrape(at(100));
        let new = meters.of_count("new".to_owned(), 30.0, at(110));
        assert_eq!(new, MeterRates { mean: 3.0, recent: [3.0; 3] });
        meters.end_scrape(at(110));
        assert_eq!(meters.meters.len(), 1, "the topic of the old one is gone");
        // The topic was created again.
        let again = meters.of_count("new".to_owned(), 0.0, at(120));
        assert!(again.recent[0] > 0.0 && again.recent[0] < 3.0, "{again:?}");
    }

    #[test]
    fn levels_are_averaged_over_time() {
        let mut meters = Meters::default();
        assert_eq!(meters.of_level("idle".to_owned(), 1.0, at(60)).recent, [1.0; 3]);
        let later = meters.of_level("idle".to_owned(), 0.0, at(120));
        assert!((later.recent[0] - (-1.0f64).exp()).abs() < 1e-9, "{later:?}");
        assert_eq!(later.mean, 0.5);
    }
}
