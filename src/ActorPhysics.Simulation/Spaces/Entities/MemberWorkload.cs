using System.Text;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Checking.Diagnosis;
using ActorPhysics.Client;
using ActorPhysics.Effects;
using ActorPhysics.Entities;
using ActorPhysics.Entities.Server.Testing;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Simulation.Processes;
using ActorPhysics.Simulation.Randomness;
using ActorPhysics.Simulation.Workloads;

namespace ActorPhysics.Simulation.Spaces.Entities;

/// <summary>
/// Members race for unique values, are queried, record events and are erased, and <see cref="Pollster"/>s ask each other. Half of the transactions
/// come from a client without entity code.
/// </summary>
internal sealed class MemberWorkload(SpaceRun run, SeededRandom random) : EntityWorkload(run, random)
{
    private const string Invariant = "Members";

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(500);
    private static readonly string[] Regulars = ["m0", "m1", "m2"];
    private static readonly string?[] SharedEmails = ["a", "b", null];

    private readonly MemberJudge _judge = new();
    private string? _missing;
    private int _step;
    private int _signUps;

    public override StateMachineRegistry Machines { get; } = Register();

    public override StateMachineRegistry NextMachines => field ??= AsNextBuild(Register());

    public override IServiceProvider? Services => null;

    public override EffectDeliverers Effects { get; } = new();

    public override (Symptom Symptom, string What)? Unfinished => _missing is null ? base.Unfinished : (Symptom.Unanswered, _missing);

    public override NodeOptions Configure(NodeOptions options) => base.Configure(options) with
    {
        Effects = base.Configure(options).Effects with { MaxAttempts = 1_000_000, MaxBackoff = TimeSpan.FromSeconds(1) },
    };

    public override void Start()
    {
        base.Start();
        Spawn(Clients[0], FollowAsync(Clients[0]));
        Clients.ForEach(client => Spawn(client, ConsumeAsync(client)));
    }

    public override Judgement Judge() =>
        new([.. _judge.AllFaults().Take(1).Select(fault => new Evidence(fault.Symptom, Invariant, fault.What, Run.Events.Now.SinceBeginning))]);

    protected override Task RoundAsync(EntityClient client) => Random.Below(20) switch
    {
        < 6 => EnrolAsync(client, $"s{_signUps}", $"mail-{_signUps++ / 3}"),
        < 10 => EnrolAsync(client, Random.Pick(Regulars), Random.Pick(SharedEmails)),
        10 => MoveEmailAsync(client),
        < 13 => EraseAsync(client, Random.Pick(Regulars)),
        < 16 => QueryAsync(client, Random.Below(2), Random.Between(-24, 20) / 4m, Random.OneIn(2)),
        16 => ListAsync(client, asOfOneMoment: true),
        _ => PollAsync(client),
    };

    protected override async Task CheckAsync(EntityClient client)
    {
        while (!await TryAsync(ReadAllAsync(client)).ConfigureAwait(false) || _missing is not null)
        {
            await DelayAsync(client, Pause).ConfigureAwait(false);
        }

        // A second answer to a question would come after the first.
        await UntilAsync(client, () => Run.Driver.IsIdle && Run.Living.All(IsAtRest)).ConfigureAwait(false);
        SearchStores();

        // A poll whose outcome was unknown may begin only now.
        while (!await TryAsync(ReadAllAsync(client)).ConfigureAwait(false) || !await TryAsync(CompareIndexAsync(client)).ConfigureAwait(false)
            || _missing is not null)
        {
            await DelayAsync(client, Pause).ConfigureAwait(false);
        }

        Tally.Add("QuestionTimedOut", _judge.Pollsters.Values.Sum(state => state.Answers.Count(answer => answer.IsTimedOut)));
        Tally.Add("QuestionAnswered", _judge.Pollsters.Values.Sum(state => state.Answers.Count(answer => answer.Reply is not null)));
    }

    private static StateMachineRegistry Register() =>
        StateMachineRegistry.WithBuiltIns().AddEntity<MemberEntity>(MemberEntity.Name).AddEntity<Pollster>(Pollster.Name);

    private static EntityEvents<Enrolled> EventsOf(EntityClient client) => client.Events<Enrolled>(MemberEntity.Name);

    private bool IsAtRest(SimulatedGroup group) =>
        Run.LeaderOf(group.Founding.Group)?.Actor is { } leader
            && (TestAccess.StoreOf(leader.Engine.State.Machine) is null || leader.Engine.State.Queues.AreEmpty);

    private EntityClient MaybeRemote(EntityClient client) => Random.OneIn(2) ? EntityClient.Remote(TestAccess.ConnectionOf(client)) : client;

    private Enrolment Begin(string id, string? email)
    {
        _judge.Enrolments.Add(new Enrolment(++_step, id, email));
        return _judge.Enrolments[^1];
    }

    private async Task EnrolAsync(EntityClient client, string id, string? email)
    {
        Enrolment enrolment = Begin(id, email);
        var request = new Enrol(enrolment.Number, email);
        string? key = Random.OneIn(2) ? $"{enrolment.Number}" : null;
        try
        {
            await (key is null && Random.OneIn(2)
                ? MaybeRemote(client).TransactAsync(transaction => transaction.Get(MemberEntity.Name, id).AskAsync(request))
                : client.Get<MemberEntity>(id).AskAsync(request, key)).ConfigureAwait(false);
            enrolment.DoneAt = ++_step;
        }
        catch (RefusedException)
        {
            enrolment.IsRefused = true;
            Tally.Add("UniqueValueRefused");
        }

        if (key is not null && Regulars.Contains(id, StringComparer.Ordinal))
        {
            // An erasure may come between the request and its repeat.
            await DelayAsync(client, Random.Exponential(Pause / 2)).ConfigureAwait(false);
            await client.Get<MemberEntity>(id).AskAsync(request, key).ConfigureAwait(false);
        }
    }

    private async Task MoveEmailAsync(EntityClient client)
    {
        int first = Random.Below(Regulars.Length);
        Enrolment[] steps = [Begin(Regulars[first], email: null), Begin(Regulars[(first + 1) % Regulars.Length], SharedEmails[0])];
        await MaybeRemote(client).TransactAsync(async transaction =>
        {
            foreach (Enrolment step in steps)
            {
                await transaction.Get(MemberEntity.Name, step.Id).AskAsync(new Enrol(step.Number, step.Email)).ConfigureAwait(false);
            }
        }).ConfigureAwait(false);
        Array.ForEach(steps, step => step.DoneAt = ++_step);
    }

    private async Task EraseAsync(EntityClient client, string id)
    {
        int began = ++_step;
        _judge.MayBeErased.Add(id);
        await client.Get<MemberEntity>(id).AskAsync(new Forget()).ConfigureAwait(false);
        _judge.ErasedFrom[id] = Math.Max(began, _judge.ErasedFrom.GetValueOrDefault(id));
        Tally.Add("Erased");
    }

    private Task PollAsync(EntityClient client)
    {
        string[] peers = Random.OneIn(2) ? [Random.Pick(Pollster.Ids)] : Pollster.Ids;
        return client.Get<Pollster>(Random.Pick(Pollster.Ids)).AskAsync(new StartPoll(++_step, peers, Random.Pick([1, 100, 60_000])));
    }

    private async Task<List<(string Id, MemberState State)>> QueryAsync(EntityClient client, int team, decimal lowest, bool isDescending)
    {
        int began = ++_step;
        int limit = Random.Between(2, 9);
        EntityQuery<MemberState> query = client.States<MemberState>().Where(member => member.Team == team && member.Score >= lowest);
        query = isDescending ? query.OrderByDescending(member => member.Score) : query;
        List<(string, MemberState)> found = [];
        for (string? next = ""; next is not null;)
        {
            (IReadOnlyDictionary<string, MemberState> items, next) = await query.ReadAsync(next, limit).ConfigureAwait(false);
            found.AddRange(items.Select(item => (item.Key, item.Value)));
        }

        _judge.JudgeQuery(began, team, lowest, isDescending, found);
        Tally.Add("OrderedQuery");
        return found;
    }

    private async Task<IReadOnlyDictionary<string, MemberState>> ListAsync(EntityClient client, bool asOfOneMoment)
    {
        try
        {
            EntityPage<MemberState> page =
                await client.States<MemberState>().ListAsync(limit: 1000, asOfOneMoment: asOfOneMoment).ConfigureAwait(false);
            _judge.JudgeMoment(page.Items);
            return page.Items;
        }
        catch (EntityException lost) when (lost.Failure == EntityFailure.Cliff)
        {
            throw new RequestTimedOutException(lost.Message);
        }
    }

    private async Task FollowAsync(EntityClient client)
    {
        for (string? token = null; ;)
        {
            await TryAsync(ReadAsync()).ConfigureAwait(false);
            await DelayAsync(client, Random.Exponential(Pause)).ConfigureAwait(false);

            async Task ReadAsync()
            {
                await foreach (EntityEvent<Enrolled> happened in EventsOf(client).FollowAsync(token).ConfigureAwait(false))
                {
                    token = happened.Token;
                    _judge.Followed.AddRange(happened.Value is { } value ? [(happened.Id, value.Number)] : []);
                    if (Run.MayBegin && Random.OneIn(5))
                    {
                        return;
                    }
                }
            }
        }
    }

    private async Task ConsumeAsync(EntityClient client)
    {
        while (true)
        {
            await TryAsync(EventsOf(client).ConsumeAsync("judge", HandleAsync)).ConfigureAwait(false);
            await DelayAsync(client, Pause).ConfigureAwait(false);
        }

        Task HandleAsync(EntityEvent<Enrolled> happened, CancellationToken cancellation)
        {
            if (Run.MayBegin && Random.OneIn(8))
            {
                throw new RefusedException("the consumer fails");
            }

            if (happened.Value is { } value && !_judge.Consumed.Contains((happened.Id, value.Number)))
            {
                _judge.Consumed.Add((happened.Id, value.Number));
                Tally.Add("EventConsumed");
            }

            return Task.CompletedTask;
        }
    }

    /// <summary>The judge gets it all at once, or nothing.</summary>
    private async Task ReadAllAsync(EntityClient client)
    {
        IReadOnlyDictionary<string, MemberState> members = await ListAsync(client, asOfOneMoment: true).ConfigureAwait(false);
        DeadEffect[] letters = await DeadLetterListing.ReadAsync(client).ConfigureAwait(false);
        EntityPage<PollsterState> pollsters = await client.States<PollsterState>().ListAsync().ConfigureAwait(false);
        List<(string Id, int[] Numbers)> histories = [];
        foreach (string id in members.Keys.Union(Regulars, StringComparer.Ordinal))
        {
            List<int> numbers = [];
            await foreach (EntityEvent<Enrolled> happened in EventsOf(client).HistoryAsync(id).ConfigureAwait(false))
            {
                numbers.AddRange(happened.Value is { } value ? [value.Number] : []);
            }

            histories.Add((id, [.. numbers]));
        }

        _judge.Members.Clear();
        members.ToList().ForEach(member => _judge.Members.Add(member.Key, member.Value));
        histories.ForEach(history => _judge.Histories[history.Id] = history.Numbers);
        Array.ForEach(Pollster.Ids, id => _judge.Pollsters[id] = pollsters.Items.GetValueOrDefault(id) ?? new PollsterState());
        Array.ForEach(Pollster.Ids, id => _judge.LateReplies[id] = letters.Count(letter => letter.IsFor(Pollster.Name, id)));
        _missing = _judge.Missing().FirstOrDefault();
    }

    /// <summary>A call whose outcome was unknown may still take effect, so a comparison counts only if the members stood still around it.</summary>
    private async Task CompareIndexAsync(EntityClient client)
    {
        (string, int)[] before;
        string? difference;
        do
        {
            before = Teams();
            difference = await FindDifferenceAsync(client).ConfigureAwait(false);
            await ReadAllAsync(client).ConfigureAwait(false);
        }
        while (!before.SequenceEqual(Teams()));

        if (difference is not null)
        {
            _judge.Faults.Add((Symptom.WrongResult, difference));
        }

        (string, int)[] Teams() => [.. _judge.Members.Select(each => (each.Key, each.Value.Team))];
    }

    private async Task<string?> FindDifferenceAsync(EntityClient client)
    {
        for (int team = 0; team < 2; team++)
        {
            int wanted = team;
            string[] expected = [.. _judge.Members.Where(each => each.Value.Team == wanted).Select(each => each.Key)];
            List<(string Id, MemberState State)> found = await QueryAsync(client, team, lowest: -100, isDescending: team == 0).ConfigureAwait(false);
            long count = await client.States<MemberState>().Where(member => member.Team == wanted).CountAsync().ConfigureAwait(false);
            if (count != expected.Length
                || !found.Select(each => each.Id).Order(StringComparer.Ordinal).SequenceEqual(expected, StringComparer.Ordinal))
            {
                return $"team {team} has {expected.Length} members, and its index counts {count} and shows {found.Count}";
            }
        }

        return null;
    }

    /// <summary>Looks through every byte that the shards' leaders hold.</summary>
    private void SearchStores()
    {
        foreach (SimulatedGroup group in Run.Living)
        {
            if (TestAccess.StoreOf(Run.LeaderOf(group.Founding.Group)?.Actor?.Engine.State.Machine) is not { } store)
            {
                continue;
            }

            for (StoreCursor row = store.Scan([]); row.MoveNext();)
            {
                string text = Encoding.Latin1.GetString(row.Value);
                if (_judge.Erased.FirstOrDefault(each => text.Contains(Enrol.SecretOf(each.Number), StringComparison.Ordinal)) is { } kept)
                {
                    _judge.Faults.Add((Symptom.WrongResult, $"table '{(char)row.Key[0]}' still has request {kept.Number} of the erased {kept.Id}"));
                }
            }
        }
    }
}
