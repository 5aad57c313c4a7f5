      - name: Restore the baseline of an earlier job
        uses: actions/cache@v5
        with:
          path: @@baseline@@
          # Change the number to measure a new baseline, for example after a change that is slower on purpose.
          key: faultline-baseline-1
      - name: Require a baseline
        if: hashFiles('@@baseline@@') == '' && github.event_name != 'workflow_dispatch'
        run: echo "::error title=No Faultline baseline::None was measured yet, or GitHub evicted its cache. To measure one, start this workflow by hand on the default branch." && exit 1
      - name: Measure a new baseline
        if: hashFiles('@@baseline@@') == ''
        run: npx faultline run @@suite@@ --repeat 5 --update-baseline
