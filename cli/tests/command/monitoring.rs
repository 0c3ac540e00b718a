//! Access to the dashboard, and the metrics endpoints of `agent` and `lead`.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;

use super::*;

/// Starts a command, and returns the address in the first URL that it prints.
fn start(args: &[&str]) -> (Running, String) {
    let (reader, writer) = std::io::pipe().unwrap();
    let child = command(args).stdout(writer.try_clone().unwrap()).stderr(writer).spawn().unwrap();
    let child = Running(child);
    let mut lines = BufReader::new(reader).lines().map_while(Result::ok);
    let url = lines.find_map(|line| Some(line.split_once("http://")?.1.to_owned())).unwrap();
    std::thread::spawn(move || lines.count());
    (child, url.split('/').next().unwrap().to_owned())
}

#[test]
fn dashboard_without_a_token_file_shows_values_only_with_its_generated_token() {
    let (mut config, secret) = (Config::new().cluster("cli-generated"), new_key().unwrap());
    config.set("secret", &secret).unwrap();
    let ([a, _b], seed) = cluster(&config);
    a.wait_synced(Some(LONG)).unwrap();
    a.share("password", "hunter2").unwrap();
    let options = ["-c", "cli-generated", "-o", &format!("secret={secret}")];
    let (_server, address, signed_in) = serve(&seed, &options);
    let (_other, _, of_other_server) = serve(&seed, &options);
    until("the value is served", || {
        http(&address, &signed_in, "/api/shared").1.contains("hunter2")
    });
    let of_page = signed_in.replace("Authorization: Bearer", "X-Dashboard-Token:");
    for path in ["/api/shared", "/api/entries", "/api/members", "/api/cluster", "/ui/changes"] {
        for host in ["localhost", "localhost\r\nX-Dashboard-Token:", &of_other_server] {
            assert_eq!(http(&address, host, path).0, 401, "{path} with {host:?}");
        }
        assert_eq!(http(&address, &of_page, path).0, 200, "{path}");
    }
    for path in ["/", "/page.js", "/healthz", "/metrics", "/api/health"] {
        let (status, body) = http(&address, "localhost", path);
        assert!(status == 200 && !body.contains("hunter2"), "{path}: {status} {body}");
    }
}

#[test]
fn dashboard_requires_an_allowed_host_and_the_token() {
    let (_nodes, seed) = cluster(&Config::new().cluster("cli-token"));
    let file = format!("{}/token-{}", env!("CARGO_TARGET_TMPDIR"), std::process::id());
    let serve = ["-a", &seed, "serve", "--listen=127.0.0.1:0", "--token-file", &file];
    std::fs::write(&file, "\n").unwrap();
    assert_eq!(run(&serve).status.code(), Some(2));
    let token = "0123456789:abcdef";
    std::fs::write(&file, format!("\u{feff}{token}\r\n")).unwrap();
    let (_server, address) = start(&[&serve[..], &["--allow-host", "Gossip.test"]].concat());
    std::fs::remove_file(&file).unwrap();
    let status = |host: &str, credentials: &str, path: &str| {
        http(&address, &format!("{host}\r\nAuthorization: {credentials}"), path).0
    };
    let bearer = format!("Bearer {token}");
    let basic = format!("Basic {}", STANDARD.encode(format!("anyone:{token}")));
    for path in ["/", "/metrics", "/api/health", "/api/shared", "/ui/changes"] {
        for wrong in ["", "Bearer 0123", "Bearer 0123456789:abcdeF", "Basic !"] {
            assert_eq!(status("localhost", wrong, path), 401, "{path} with {wrong:?}");
        }
        assert_eq!(status("gossip.test:8443", &bearer, path), 200, "{path}");
        assert_eq!(status("localhost", &basic, path), 200, "{path}");
        assert_eq!(status("other.test", &bearer, path), 403, "{path}");
    }
    assert_eq!(status("localhost", "", "/healthz"), 200);
}

#[test]
fn agent_serves_metrics_and_no_values() {
    let agent = ["agent", "-o", "bind=127.0.0.1:0", "--metrics-listen"];
    let (_agent, address) = start(&[&agent[..], &["127.0.0.1:0"]].concat());
    let get = |path| http(&address, "localhost", path);
    until("the agent is ready", || get("/healthz").0 == 200);
    assert!(scrape(&address).contains("\ncluster_gossip_shared_file_failing 0\n"));
    assert_eq!(get("/api/shared").0, 404);
    assert_eq!(run(&[&agent[..], &[&address]].concat()).status.code(), Some(2));
}

#[cfg(unix)]
#[test]
fn lead_serves_metrics_while_it_waits_and_while_it_leads() {
    let (_nodes, seed) = cluster(&Config::new().cluster("cli-exporter"));
    let lead = ["-a", &seed, "lead", "job", "--metrics-listen=127.0.0.1:0", "--", "sleep", "60"];
    let (_waiting, address) = start(&[&["-c", "other"], &lead[..]].concat());
    assert!(scrape(&address).contains("{state=\"starting\"} 1"));
    assert_eq!(http(&address, "localhost", "/healthz").0, 503);
    let (_leading, address) = start(&lead);
    until("it leads", || scrape(&address).contains("\ncluster_gossip_elections_led 1\n"));
}

#[test]
fn unreachable_cluster_is_a_metric_before_the_first_connection() {
    let (_nodes, seed) = cluster(&Config::new().cluster("cli-unreachable"));
    let (_server, address) =
        start(&["-a", &seed, "-c", "other", "serve", "--retry", "--listen=127.0.0.1:0"]);
    assert_eq!(http(&address, "localhost", "/metrics").0, 503);
    let (status, text) = http(&address, "localhost", "/metrics?always=true");
    assert_eq!(status, 200);
    assert!(text.contains("kind=\"disconnected\""));
}
