# The images of Etalon for those who have Docker: with the same content as those of images/build, whose archives need none.
#
#     docker build -f images/Dockerfile --target storage -t registry.example/etalon/etalon-storage:0.4.0 .
#
# Targets: operator storage router sidecar etalonctl. It was not run where it was written, for want of Docker: ./run
# builds as it does, and its last step was tried by hand.
FROM debian:12 AS build
SHELL ["/bin/bash", "-euc"]
WORKDIR /src
# scripts/deps.sh installs the compilers with it.
COPY --from=mambaorg/micromamba:2 /bin/micromamba /usr/local/bin/
ENV PATH=/src/build/tools/bin:$PATH
COPY scripts/deps.sh scripts/
RUN . scripts/deps.sh && etalon_install_all && rm -rf /var/lib/apt/lists
COPY . .
RUN cmake --preset release && ninja -C build/release programs
RUN images/build build/release/bin build/images; \
    for program in etalon-{operator,storage,router,sidecar} etalonctl; do \
      mkdir -p "/roots/$program"; \
      tar -xOf "build/images/$program.tar" --wildcards '*/layer.tar' | tar -xp -C "/roots/$program"; \
    done

FROM scratch AS nonroot
USER 65532:65532
WORKDIR /
ENV PATH=/bin

FROM nonroot AS operator
COPY --from=build /roots/etalon-operator /
ENTRYPOINT ["/bin/etalon-operator"]

FROM nonroot AS storage
COPY --from=build /roots/etalon-storage /
ENTRYPOINT ["/bin/etalon-storage"]

FROM nonroot AS router
COPY --from=build /roots/etalon-router /
ENTRYPOINT ["/bin/etalon-router"]

FROM nonroot AS sidecar
COPY --from=build /roots/etalon-sidecar /
ENTRYPOINT ["/bin/etalon-sidecar"]

FROM nonroot AS etalonctl
COPY --from=build /roots/etalonctl /
ENTRYPOINT ["/bin/etalonctl"]
