using ActorPhysics.Checking.Diagnosis;
using ActorPhysics.Cli.Mutants;

namespace ActorPhysics.Cli.Tests.Mutants;

public sealed class SeedTrialTests
{
    private static readonly Mutant Bug = new("bug", "somewhere", FailureClass.SplitBrain, null, 5, "", null, "about", []);

    private readonly Dictionary<ulong, FailureClass> _failWithMutation = new() { [3] = Bug.Class };
    private readonly HashSet<ulong> _failWithoutMutation = [];
    private readonly List<ulong> _tried = [];

    [Fact]
    public async Task A_remembered_seed_that_kills_is_the_only_one_tried()
    {
        Assert.Equal(3UL, (await RunAsync(remembered: 3)).Kill?.Seed);
        Assert.Equal([3UL], _tried);
    }

    [Fact]
    public async Task The_whole_search_follows_a_remembered_seed_that_is_clean()
    {
        Assert.Equal(3UL, (await RunAsync(remembered: 5)).Kill?.Seed);
        Assert.Equal([5UL, 1, 2, 3], _tried);
    }

    [Fact]
    public async Task The_whole_search_follows_a_remembered_seed_that_shows_another_class()
    {
        _failWithMutation[5] = FailureClass.TrimCliff;
        Assert.Equal(3UL, (await RunAsync(remembered: 5)).Kill?.Seed);
    }

    [Theory]
    [InlineData(0UL)]
    [InlineData(6UL)]
    public async Task A_remembered_seed_outside_the_budget_does_not_kill(ulong seed)
    {
        _failWithMutation.Clear();
        _failWithMutation[seed] = Bug.Class;
        Assert.Null((await RunAsync(seed)).Kill);
    }

    [Theory]
    [InlineData(3UL)]
    [InlineData(null)]
    public async Task A_seed_that_also_fails_without_the_mutation_does_not_kill(ulong? remembered)
    {
        _failWithoutMutation.Add(3);
        Hunt hunt = await RunAsync(remembered);
        Assert.Null(hunt.Kill);
        Assert.Contains("seed 3 fails without the mutation", hunt.Problem, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("byzantine", false)]
    [InlineData("byzantine faulty=3", true)]
    public async Task The_control_reports_what_the_real_simulator_finds(string swarm, bool fails)
    {
        Hunt hunt = await SimulateProcess.HuntAsync(build: null, swarm, firstSeed: 1, budgetSeeds: fails ? 50 : 1, CancellationToken.None);
        Assert.Equal(fails, hunt.Kill is not null);
        Assert.True(hunt.SimulatedTime > TimeSpan.Zero);
    }

    private Task<Hunt> RunAsync(ulong? remembered) => new SeedTrial(Bug, SearchAsync, ControlAsync).RunAsync(1, Bug.BudgetSeeds, remembered);

    private Task<Hunt> SearchAsync(ulong first, int count)
    {
        for (ulong seed = first; seed < first + (ulong)count; seed++)
        {
            _tried.Add(seed);
            if (_failWithMutation.TryGetValue(seed, out FailureClass named))
            {
                return FoundAsync(new Kill(seed, named, "evidence"));
            }
        }

        return FoundAsync(null);
    }

    private Task<Hunt> ControlAsync(ulong seed) => FoundAsync(_failWithoutMutation.Contains(seed) ? new Kill(seed, Bug.Class, "evidence") : null);

    private static Task<Hunt> FoundAsync(Kill? kill) => Task.FromResult(new Hunt(1, TimeSpan.Zero, kill));
}
