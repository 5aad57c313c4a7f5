#!/bin/bash
# 100,000 seeds of @@subject@@ in 100 tasks of a Slurm array. In the project's folder, which all machines must see:
#
#   sbatch faultline/slurm.sh
#   npx faultline merge results     # once all tasks have ended: the verdict; it names missing tasks, and how to run them
#
# For another number of tasks, change it in two places: --array and FAULTLINE_SHARD_COUNT. A new campaign needs a new folder (--results).
#
#SBATCH --job-name=faultline
#SBATCH --array=1-100
#SBATCH --cpus-per-task=1
#SBATCH --mem=1G
#SBATCH --output=faultline/slurm-%A-%a.log

# The number of all tasks, whichever of them this job runs.
export FAULTLINE_SHARD_COUNT=100
export FAULTLINE_RERUN='sbatch --array={shards} faultline/slurm.sh'

@@sim@@ --seeds 1..100000 --keep-going --shard auto --jobs "$SLURM_CPUS_PER_TASK" --results results
