//! The arguments of `serve`.

use std::net::SocketAddr;
use std::path::PathBuf;

use axum::http::uri::Authority;
use clap::Args;

/// The options of `serve`.
#[derive(Args, Debug)]
pub struct Server {
    /// Address to listen on.
    #[arg(long, value_name = "IP:PORT", default_value = "127.0.0.1:4780")]
    pub(super) listen: SocketAddr,
    /// If the cluster is unreachable at startup, show the cause on the page and keep trying.
    #[arg(long)]
    pub(super) retry: bool,
    /// Accept requests for this host name, such as a reverse proxy's. Can be repeated.
    #[arg(long, value_name = "NAME", value_parser = host_name)]
    pub(super) allow_host: Vec<String>,
    /// Use the token in this file instead of a generated one, and require it for metrics too.
    #[arg(long, value_name = "FILE")]
    pub(super) token_file: Option<PathBuf>,
}

/// The host of `HOST` or `HOST:PORT`, in the form in which hosts are compared.
pub(super) fn host_name(text: &str) -> Result<String, &'static str> {
    let authority = text.parse::<Authority>().ok().filter(|_| !text.contains(['*', ',']));
    let authority = authority.ok_or("expected one host name, such as gossip.example.com")?;
    Ok(authority.host().trim_matches(['[', ']']).to_ascii_lowercase())
}
