//! Host names and ports.

use std::io;
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use klamm_client_core::Address;
use klamm_client_core::runtime::concurrent::join_all;
use tokio::net::{TcpStream, lookup_host};
use tokio::time::timeout;

use super::check::Check;
use crate::output::Cell;
use crate::output::units::duration;

pub const NAME: &str = "name";
pub const PORT: &str = "port";

/// The IP addresses of a host; at least one.
pub async fn resolve(address: &Address, limit: Duration) -> Result<Vec<SocketAddr>, Check> {
    let host = &address.host;
    let Ok(found) = timeout(limit, lookup_host((host.as_str(), address.port))).await else {
        let evidence = format_args!("no name server has answered for {host} within {}", duration(limit));
        return Err(Check::failed(
            NAME,
            evidence,
            "Check the name servers in /etc/resolv.conf, and the VPN.",
        ));
    };
    let mut sockets: Vec<SocketAddr> = found.into_iter().flatten().collect();
    sockets.dedup();
    let remedy = match host.contains('.') {
        true => "Check the spelling. If the name exists only in a private network, connect to that network.",
        false => {
            "Check the spelling. The name of a container or service is known only in its own network; from outside, \
             use the host and the port on which it is published."
        }
    };
    if sockets.is_empty() {
        Err(Check::failed(NAME, format_args!("{host} is unknown"), remedy))
    } else {
        Ok(sockets)
    }
}

/// `None` if the host is an IP address.
pub fn resolved(address: &Address, sockets: &[SocketAddr]) -> Option<Check> {
    let ips = Cell::list(sockets.iter().map(SocketAddr::ip));
    address
        .host
        .parse::<IpAddr>()
        .is_err()
        .then(|| Check::ok(NAME, format_args!("{} is {ips}", address.host)))
}

/// The first socket that accepts a connection.
pub async fn connect(sockets: &[SocketAddr], limit: Duration) -> Result<(SocketAddr, Check), Check> {
    let attempt = |socket: SocketAddr| async move {
        let connected = timeout(limit, TcpStream::connect(socket)).await;
        (
            socket,
            connected.map_or(Some(io::ErrorKind::TimedOut), |stream| stream.err().map(|error| error.kind())),
        )
    };
    judge(&join_all(sockets.iter().copied().map(attempt).collect()).await)
}

fn judge(attempts: &[(SocketAddr, Option<io::ErrorKind>)]) -> Result<(SocketAddr, Check), Check> {
    let closed: Vec<_> = attempts.iter().filter_map(|(socket, error)| Some((*socket, (*error)?))).collect();
    let causes: Vec<_> = closed.iter().map(|(socket, error)| format!("{socket}: {error}")).collect();
    let causes = causes.join("; ");
    let Some((open, _)) = attempts.iter().find(|(_, error)| error.is_none()) else {
        return Err(Check::failed(
            PORT,
            causes,
            closed.first().map_or("", |(socket, error)| remedy(socket, *error)),
        ));
    };
    let evidence = format!("{open} accepts connections");
    let Some((first, _)) = attempts.first().filter(|(first, _)| first != open) else {
        return Ok((*open, Check::ok(PORT, evidence)));
    };
    let remedy = match first.is_ipv6() == open.is_ipv6() {
        true => {
            "Clients that try only the first address of a name will fail. Remove unused addresses from the name."
        }
        false => {
            "The name has IPv4 and IPv6 addresses, but the broker is reachable with only one of the two. Clients that \
             try only the first address will fail. Use the IP address that works, or let the broker listen on both."
        }
    };
    Ok((*open, Check::warning(PORT, format_args!("{evidence}, but not {causes}"), remedy)))
}

fn remedy(socket: &SocketAddr, error: io::ErrorKind) -> &'static str {
    match error {
        io::ErrorKind::ConnectionRefused if socket.ip().is_loopback() => {
            "No program listens on this port. Start a node (`klamm dev`), or correct the port. The port of a \
             container must be published; inside a container, localhost is that container."
        }
        io::ErrorKind::ConnectionRefused => {
            "The host is up, but no program listens on this port. Check that the broker runs, and that `listeners` \
             has this port with an address other than localhost. A broker opens the port only when there is an active \
             controller; if most controllers have lost their disks, see `klamm quorum recover --help`."
        }
        io::ErrorKind::TimedOut => {
            "A firewall drops the packets, or the host is down. Check the firewall, the security groups and the VPN."
        }
        _ if socket.is_ipv6() => {
            "This machine has no route to that IPv6 address. Use an IPv4 address of the broker."
        }
        _ => "This machine has no route to that address. Check the address, and the VPN.",
    }
}

#[cfg(test)]
mod tests {
    use super::super::check::Verdict;
    use super::*;

    #[test]
    fn a_filtered_port_and_a_missing_ip_version_are_told_apart() {
        let [v6, v4] = ["[2001:db8::1]:1", "192.0.2.1:1"].map(|text| text.parse::<SocketAddr>().unwrap());
        let filtered = judge(&[(v4, Some(io::ErrorKind::TimedOut))]).unwrap_err();
        assert!(filtered.remedy.unwrap().contains("firewall"));
        let (open, check) = judge(&[(v6, Some(io::ErrorKind::ConnectionRefused)), (v4, None)]).unwrap();
        assert_eq!((open, check.verdict), (v4, Verdict::Warning));
        assert!(check.remedy.unwrap().contains("IPv4 and IPv6"));
        let (_, check) = judge(&[(v4, None), (v6, Some(io::ErrorKind::NetworkUnreachable))]).unwrap();
        assert_eq!(check.verdict, Verdict::Ok);
    }
}
