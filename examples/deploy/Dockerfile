# In the root of the repository: docker build --file examples/deploy/Dockerfile --tag shop .
FROM python:3.15-trixie AS build
ENV RUSTUP_HOME=/usr/local/rustup CARGO_HOME=/usr/local/cargo PATH=/usr/local/cargo/bin:$PATH
COPY --from=rust:1-trixie /usr/local/rustup /usr/local/rustup
COPY --from=rust:1-trixie /usr/local/cargo /usr/local/cargo
COPY . /source
# The wheel contains the native library.
RUN python3 -m pip wheel --no-deps --wheel-dir /wheels /source/bindings/python
# The CLI, for kubernetes/agent.yaml.
RUN cargo install --locked --path /source/cli --root /cli

FROM python:3.15-slim-trixie
COPY --from=build /wheels /wheels
RUN python3 -m pip install --no-index /wheels/*.whl
COPY --from=build /cli/bin/cluster-gossip /usr/local/bin/
COPY examples/deploy/shop.py /app/shop.py
# A new volume gets the owner of its mount point.
RUN install -d -o 10001 -g 10001 -m 700 /var/lib/shop
USER 10001:10001
EXPOSE 4711/udp 4711/tcp 8080/tcp
# A list, because a shell would not pass SIGTERM on.
CMD ["python3", "/app/shop.py"]
