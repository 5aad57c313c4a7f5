      - name: Build your system
        run: npm run build --if-present # or apt-get install, go build, a download
      # Turn these two steps on, with `baseline` in the suite, once the suite passes and your jobs run on machines of equal speed.
      # The first job then measures the baseline, which takes about a quarter of an hour.
      # - name: Restore the baseline of an earlier job
      #   uses: actions/cache@v5
      #   with:
      #     path: @@baseline@@
      #     # Change the number to measure a new baseline, for example after a change that is slower on purpose.
      #     key: faultline-baseline-1
      # - name: Measure a baseline if there is none
      #   run: |
      #     if [ ! -f @@baseline@@ ]; then
      #       echo "::warning title=New Faultline baseline::The cache has no baseline, so this commit becomes it. This job tests correctness, but cannot notice a slowdown."
      #       npx faultline run @@suite@@ --repeat 5 --update-baseline --reporter text,github
      #     fi
