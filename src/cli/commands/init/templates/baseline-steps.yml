      - name: Restore the baseline of an earlier job
        uses: actions/cache@v5
        with:
          path: @@baseline@@
          # Change the number to measure a new baseline, for example after a change that is slower on purpose.
          key: faultline-baseline-1
      - name: Measure a baseline if there is none
        run: |
          if [ ! -f @@baseline@@ ]; then
            echo "::warning title=New Faultline baseline::The cache has no baseline, so this commit becomes it. This job tests correctness, but cannot notice a slowdown."
            npx faultline run @@suite@@ --repeat 5 --update-baseline --reporter text,github
          fi
