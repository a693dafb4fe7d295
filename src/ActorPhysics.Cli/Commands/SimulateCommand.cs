using System.CommandLine;
using System.Globalization;
using System.Runtime.CompilerServices;
using System.Text.Json.Nodes;
using ActorPhysics.Checking.Diagnosis;
using ActorPhysics.Cli.Diagnose;
using ActorPhysics.Cli.Mutants;
using ActorPhysics.Cli.Simulate;
using ActorPhysics.Nodes;
using ActorPhysics.Simulation.Bft;
using ActorPhysics.Simulation.Causal;
using ActorPhysics.Simulation.Escrow;
using ActorPhysics.Simulation.Monitors;
using ActorPhysics.Simulation.Plans;
using ActorPhysics.Simulation.Runs;
using ActorPhysics.Simulation.Spaces;
using ActorPhysics.Simulation.Spaces.Entities;
using ActorPhysics.Simulation.Spaces.Entities.Rewinds;
using ActorPhysics.Simulation.Workloads;

namespace ActorPhysics.Cli.Commands;

/// <summary>Looks for bugs in simulated worlds, one seed each.</summary>
internal static class SimulateCommand
{
    public static Command Create() => Create(reports: null);

    /// <param name="reports">Takes the JSON report of a search; null for standard output.</param>
    public static Command Create(TextWriter? reports)
    {
        var seed = new Option<string?>("--seed") { Description = "Run this one seed." };
        var seeds = new Option<string?>("--seeds") { Description = "Run the seeds A..B, stopping at the first failure." };
        var minutes = new DurationOption("--minutes") { Description = "Run random seeds for this long. A bare number is minutes.", BareUnit = TimeSpan.FromMinutes(1), Maximum = TimeSpan.FromMinutes(1e10) };
        var scenario = new Option<string?>("--scenario") { Description = "Run this .scenario file and check its expected result." };
        var threads = new Option<int>("--threads") { Description = "The number of seeds or mutants to run in parallel.", DefaultValueFactory = _ => Environment.ProcessorCount };
        var measured = new Option<bool>("--measured") { Description = "Run each seed at one fixed size: five nodes, 60 simulated seconds, every kind of fault." };
        var spaces = new Option<bool>("--spaces") { Description = "Simulate sharded spaces of many groups: shards are split, merged and moved, clients route by key." };
        var streams = new Option<bool>("--streams") { Description = "Simulate a sharded space of streams with competing writers, consumers and feed readers." };
        var entities = new Option<int>("--entities") { Description = "With --streams: the number of streams that two writers compete for.", DefaultValueFactory = _ => 4 };
        var takeover = new Option<bool>("--takeover") { Description = "With --streams: short runs of one partition, in which a second process takes over entities." };
        var levels = new Option<bool>("--levels") { Description = "Add causal sessions, bounded and quorum reads and weak writes to runs of groups or spaces." };
        var trace = new Option<string?>("--trace") { Description = "With --seed or --scenario: write a readable trace to this file." };
        var shiviz = new Option<bool>("--shiviz") { Description = "Write the trace in the log format of ShiViz, with vector clocks." };
        var shrink = new Option<string?>("--shrink") { Description = "With --seed: minimize the failing run and write it to this .scenario file." };
        var json = new Option<bool>("--json") { Description = "Print one JSON line." };
        var diagnose = new Option<bool>("--diagnose") { Description = "Judge one group by the rules of 'diagnose' alone. With --mutants: one mutant of each failure class." };
        var mutants = new MutantOptions();
        var command = new Command("simulate", "Simulate whole groups under faults. Example: actorphysics simulate --minutes 5")
        {
            seed, seeds, minutes, scenario, threads, measured, spaces, levels, streams, entities, takeover, trace, shiviz, shrink, json,
        };
        command.Options.Add(diagnose);
        var assigned = new Option<bool>("--assigned") { Description = "Simulate a primary-backup space and the config group that assigns its primaries." };
        command.Options.Add(assigned);
        var world = new Option<bool>("--world") { Description = "Simulate a whole cluster: several kinds of space, an operator who reshards and replaces, and one fault that lasts." };
        command.Options.Add(world);
        var entityRuntime = new Option<bool>("--entity-runtime") { Description = "Simulate entities with random handlers, timers, messages, transactions and watches, through splits and restores." };
        command.Options.Add(entityRuntime);
        var rewinds = new Option<bool>("--rewinds")
        {
            Description =
                "Simulate put-backs and restores of entities, with crashes, splits, erasures and killed imports.",
        };
        command.Options.Add(rewinds);
        var causal = new Option<bool>("--causal") { Description = "Simulate a causal space: partitions, crashes, lost and restored disks, and changes of members." };
        command.Options.Add(causal);
        var byzantine = new Option<bool>("--byzantine") { Description = "Simulate a Byzantine group whose faulty members equivocate, withhold, replay, forge and offer false snapshots." };
        var faulty = new Option<int?>("--faulty") { Description = "With --byzantine: how many of four members lie, from 0 to 3. With 2 or more a violation is expected." };
        command.Options.Add(byzantine);
        command.Options.Add(faulty);
        var escrow = new Option<bool>("--escrow") { Description = "Simulate an escrow ledger and its holders, which crash and return from old copies of their disks." };
        command.Options.Add(escrow);
        var logCache = new Option<bool>("--log-cache") { Description = "In runs of groups or spaces, keep only a few log entries in memory and read the others from the journal." };
        command.Options.Add(logCache);
        var differences = new Option<bool>("--differences") { Description = "In runs of groups, log result digests, and let one node differ from them and take the leader's state." };
        command.Options.Add(differences);
        mutants.AddTo(command);
        command.SetAction(async (parsed, cancellation) =>
        {
            int? liars = parsed.GetValue(faulty);
            if (liars is < 0 or > 3 || (liars is not null && !parsed.GetValue(byzantine)))
            {
                throw new ArgumentException("--faulty needs --byzantine, and a number from 0 to 3");
            }

            Option<bool> alone = parsed.GetValue(byzantine) ? byzantine : causal;
            Option[] ofSearch = [alone, faulty, seed, seeds, minutes, threads, json];
            if (parsed.GetValue(alone) && command.Options.Except(ofSearch).FirstOrDefault(each => parsed.GetResult(each) is { Implicit: false }) is { } misfit)
            {
                throw new ArgumentException($"{alone.Name} cannot be combined with {misfit.Name}");
            }

            if (parsed.GetValue(logCache) && command.Options.Except([.. ofSearch, logCache, differences, measured, spaces, levels, trace, shiviz, shrink])
                .FirstOrDefault(each => parsed.GetResult(each) is { Implicit: false }) is { } unsupported)
            {
                throw new ArgumentException($"--log-cache cannot be combined with {unsupported.Name}");
            }

            if (parsed.GetValue(differences) && command.Options.Except([.. ofSearch, differences, logCache, measured, levels, trace, shiviz, shrink])
                .FirstOrDefault(each => parsed.GetResult(each) is { Implicit: false }) is { } other)
            {
                throw new ArgumentException($"--differences cannot be combined with {other.Name}");
            }

            Option<bool> ofEntities = parsed.GetValue(rewinds) ? rewinds : entityRuntime;
            if (parsed.GetValue(ofEntities) && !RuntimeFeature.IsDynamicCodeSupported)
            {
                throw new ArgumentException(
                    $"{ofEntities.Name} does not work in the Native AOT build, because entities need reflection");
            }

            Option<bool> whole = parsed.GetValue(ofEntities) ? ofEntities : parsed.GetValue(world) ? world : assigned;
            if (parsed.GetValue(whole) && command.Options.Except([whole, seed, seeds, minutes, threads, json, trace]).FirstOrDefault(each => parsed.GetResult(each) is { Implicit: false }) is { } extra)
            {
                throw new ArgumentException($"{whole.Name} cannot be combined with {extra.Name}");
            }

            bool diagnoses = parsed.GetValue(diagnose);
            if (diagnoses && (parsed.GetValue(spaces) || parsed.GetValue(streams) || parsed.GetValue(causal) || parsed.GetValue(levels)
                || (parsed.GetValue(scenario) ?? parsed.GetValue(trace) ?? parsed.GetValue(shrink)) is not null))
            {
                throw new ArgumentException("--diagnose cannot be combined with --spaces, --streams, --causal, --levels, --scenario, --trace or --shrink");
            }

            if (mutants.PlanOf(parsed, Math.Max(1, parsed.GetValue(threads))) is { } plan)
            {
                int code = await MutantCommands.SimulateAsync(diagnoses ? SimulatedDiagnosis.Narrow(plan) : plan, diagnoses, parsed.GetValue(json) ? Console.Error : Console.Out, cancellation).ConfigureAwait(false);
                if (parsed.GetValue(json))
                {
                    Console.WriteLine(new JsonObject { ["passed"] = code == ExitCodes.Done }.ToJsonString());
                }

                return code;
            }

            Option[] otherRuns = [scenario, measured, spaces, streams, levels, causal, trace, shrink, diagnose];
            if (parsed.GetValue(escrow) && Array.Find(otherRuns, each => parsed.GetResult(each) is { Implicit: false }) is { } otherRun)
            {
                throw new ArgumentException($"--escrow cannot be combined with {otherRun.Name}");
            }

            bool withLevels = parsed.GetValue(levels);
            Func<ulong, SimulationPlan> swarm = parsed.GetValue(measured) ? Swarm.Measured : Swarm.Draw;
            bool withLogCache = parsed.GetValue(logCache);
            bool withDifferences = parsed.GetValue(differences);
            Func<ulong, SimulationPlan> draw = seed => Extend(withDifferences ? Swarm.WithDifferences(swarm(seed)) : swarm(seed), withLevels, withLogCache);
            if (parsed.GetValue(scenario) is { } file)
            {
                return SingleRun.OfScenario(file, parsed.GetValue(trace), parsed.GetValue(shiviz), parsed.GetValue(json));
            }

            int entityCount = parsed.GetValue(entities) is >= 1 and <= 10_000 and var count ? count : throw new ArgumentException("--entities must be between 1 and 10000");
            if (parsed.GetValue(takeover) && !parsed.GetValue(streams))
            {
                throw new ArgumentException("--takeover needs --streams");
            }

            Func<ulong, SpacePlan>? drawSpace = parsed.GetValue(takeover) ? seed => SpaceSwarm.DrawTakeover(seed, entityCount)
                : parsed.GetValue(streams) ? seed => SpaceSwarm.DrawStreams(seed, entityCount)
                : parsed.GetValue(world) ? WorldSwarm.Draw
                : parsed.GetValue(entityRuntime) ? EntitySwarm.Draw
                : parsed.GetValue(rewinds) ? RewindWorkload.Draw
                : parsed.GetValue(assigned) ? SpaceSwarm.DrawAssigned
                : parsed.GetValue(spaces) ? seed => DrawSpace(seed, withLevels, withLogCache)
                : null;
            if (drawSpace is not null && parsed.GetValue(seed) is { } one && parsed.GetValue(trace) is { } story)
            {
                return SingleRun.OfSpace(drawSpace(SeedRange.Parse(one).Single), story, parsed.GetValue(json));
            }

            SeedRange range = RangeOf(parsed.GetValue(seed), parsed.GetValue(seeds), minutes.Find(parsed));
            if (parsed.GetValue(trace) is not null || parsed.GetValue(shrink) is not null)
            {
                return SingleRun.OfSeed(draw(range.Single), parsed.GetValue(trace), parsed.GetValue(shiviz), parsed.GetValue(shrink), parsed.GetValue(json));
            }

            TimeSpan? limit = minutes.Find(parsed);
            int threadCount = Math.Max(1, parsed.GetValue(threads));
            TextWriter? jsonOutput = parsed.GetValue(json) ? reports ?? Console.Out : null;
            if (parsed.GetValue(byzantine))
            {
                string flags = liars is null ? " --byzantine" : $" --byzantine --faulty {liars}";
                return Search(new SeedSearch(range, threadCount, each => BftRun.Execute(each, liars)), range, limit, jsonOutput, flags, cancellation);
            }

            if (parsed.GetValue(causal))
            {
                return Search(new SeedSearch(range, threadCount, CausalRun.Execute), range, limit, jsonOutput, " --causal", cancellation);
            }

            if (parsed.GetValue(escrow))
            {
                return Search(new SeedSearch(range, threadCount, EscrowRun.Execute), range, limit, jsonOutput, " --escrow", cancellation);
            }

            var search = new SeedSearch(range, threadCount, drawSpace is not null
                ? seed => SpaceRun.Execute(drawSpace(seed)).Outcome
                : diagnoses ? seed => SimulatedDiagnosis.Run(draw(seed))
                : seed => SimulationRun.Execute(draw(seed), KeyValueWorkload.Instance));
            string kind = parsed.GetValue(streams) ? $" --streams --entities {entityCount}" : parsed.GetValue(spaces) ? " --spaces" : parsed.GetValue(measured) ? " --measured" : "";
            kind += parsed.GetValue(takeover) ? " --takeover" : "";
            kind += withLevels ? " --levels" : parsed.GetValue(whole) ? $" {whole.Name}" : "";
            kind += withLogCache ? " --log-cache" : "";
            kind += withDifferences ? " --differences" : "";
            return Search(search, range, limit, jsonOutput, diagnoses ? $"{kind} --diagnose" : kind, cancellation);
        });
        return command;
    }

    private static SpacePlan DrawSpace(ulong seed, bool withLevels, bool withLogCache)
    {
        SpacePlan plan = SpaceSwarm.Draw(seed);
        return plan with { World = Extend(plan.World, withLevels, withLogCache) };
    }

    private static SimulationPlan Extend(SimulationPlan plan, bool withLevels, bool withLogCache)
    {
        plan = withLevels ? Swarm.WithLevels(plan) : plan;
        return withLogCache ? Swarm.WithLogCache(plan) : plan;
    }

    private static SeedRange RangeOf(string? seed, string? seeds, TimeSpan? minutes) => (seed, seeds, minutes) switch
    {
        ({ } one, null, null) => SeedRange.Of(SeedRange.Parse(one).Single),
        (null, { } many, _) => SeedRange.Parse(many),
        (null, null, not null) => SeedRange.From((ulong)Random.Shared.NextInt64(1L << 40)),
        (not null, _, _) => throw new ArgumentException("--seed runs one seed, and does not go with --seeds or --minutes"),
        _ => throw new ArgumentException("specify what to run: --seed 7, --seeds 1..1000, --minutes 5 or --scenario FILE"),
    };

    /// <param name="json">Takes the report as JSON; null prints progress and text instead.</param>
    /// <param name="kind">The option without which a seed is another run.</param>
    private static int Search(SeedSearch search, SeedRange range, TimeSpan? limit, TextWriter? json, string kind, CancellationToken cancellation)
    {
        SearchReport report;
        using (json is not null ? null : new Timer(_ => Progress(search), null, TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(1)))
        {
            report = search.Run(limit, cancellation);
        }

        if (json is not null)
        {
            json.WriteLine(ReportOf(report).ToJsonString());
        }
        else
        {
            Tell(search, report, range, kind);
        }

        // Nothing tried is nothing shown.
        return report.Failure is null && report.SeedsTried > 0 ? ExitCodes.Done : ExitCodes.Failed;
    }

    private static JsonObject ReportOf(SearchReport report) => new()
    {
        ["clean"] = report.Failure is null && report.SeedsTried > 0,
        ["seedsTried"] = report.SeedsTried,
        ["virtualSeconds"] = report.SimulatedSeconds,
        ["seed"] = report.Failure?.Plan.Seed,
        ["class"] = report.Failure?.Diagnosis?.Class.ToString(),
        ["evidence"] = report.Failure?.Diagnosis?.Root.ToString(),
        ["undecided"] = report.Failure?.Undecided,
        ["traceHash"] = report.TraceHash.ToString("x16", CultureInfo.InvariantCulture),
    };

    private static void Progress(SeedSearch search) => Console.Error.WriteLine(Line(search));

    private static string Line(SeedSearch search)
    {
        SearchTotals totals = search.Totals;
        double seconds = Math.Max(search.Elapsed.TotalSeconds, 1e-9);
        return string.Create(
            CultureInfo.InvariantCulture,
            $"{totals.Seeds} seeds, {totals.Seeds / seconds:0} a second, {totals.SimulatedSeconds / 3600:0.00} simulated hours ({totals.SimulatedSeconds / seconds:0}x real time), {totals.Messages} messages, {totals.Faults} faults, {totals.Marks.Count} of {CoverageMarks.Total} marks");
    }

    private static void Tell(SeedSearch search, SearchReport report, SeedRange range, string kind)
    {
        Console.WriteLine(Line(search));
        Console.WriteLine("faults: " + string.Join(", ", search.Totals.FaultKinds.Select(kind => $"{kind.Key} {kind.Value}")));
        if (search.Totals.Marks.Count > 0 && search.Totals.Marks.Missed.ToList() is { Count: > 0 } missed)
        {
            Console.WriteLine("marks not hit: " + string.Join(", ", missed));
        }

        if (report.Failure is not { } failure)
        {
            Console.WriteLine(report.SeedsTried == 0 ? "no seed was tried" : $"clean: seeds {range.First}..{report.LastSeed}, trace hash {report.TraceHash:x16}");
            return;
        }

        // What was not decided did not pass.
        Console.WriteLine($"seed {failure.Plan.Seed}: {failure.Diagnosis?.Class.ToString() ?? $"undecided: {failure.Undecided}"}");
        foreach (Evidence evidence in failure.Diagnosis?.Evidence.Take(5) ?? [])
        {
            Console.WriteLine($"  {evidence}");
        }

        string outputs = kind is " --assigned" or " --entity-runtime" or " --rewinds" or " --world"
            ? $" --trace seed-{failure.Plan.Seed}.txt"
            : kind is " --causal" or " --escrow" || kind.StartsWith(" --byzantine", StringComparison.Ordinal) || kind.EndsWith("--diagnose", StringComparison.Ordinal) ? ""
            : $" --trace seed-{failure.Plan.Seed}.txt --shrink seed-{failure.Plan.Seed}.scenario";
        Console.WriteLine($"replay: actorphysics simulate{kind} --seed {failure.Plan.Seed}{outputs}");
    }
}
