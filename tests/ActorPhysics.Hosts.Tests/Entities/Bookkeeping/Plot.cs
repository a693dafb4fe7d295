using ActorPhysics.Testing;

namespace ActorPhysics.Hosts.Tests.Entities.Bookkeeping;

/// <summary>The course of one seed. The seed decides the requests and the operator's acts, and the machine decides their timing.</summary>
internal sealed class Plot(Site site, Provider provider, Random random, Action<string> log)
{
    private readonly Clients _clients = new(site, random, log);
    private readonly Inspector _inspector = new(site);
    private readonly List<string> _violations = [];

    // Oldest first. A restore drops those that were taken after its own.
    private readonly List<(Backup Backup, Promises Promises)> _backups = [];

    /// <summary>Whatever the provider has got from this cluster must be booked too, such as the fees of the schedule.</summary>
    private Promises Promises => _clients.Promises with { Charges = _clients.Promises.Charges.AddRange(provider.ChargesFrom(site.ClusterNumber)) };

    /// <summary>Each round takes a backup of unfinished work, lets the work go on, and has it done again. Files and the archive take turns.</summary>
    public async Task RunAsync(int rounds)
    {
        int turnOfFiles = random.Next(2);
        for (int round = 0; round < rounds; round++)
        {
            log($"round {round}");
            await MaybePauseAsync();
            await _clients.SendRequestsAsync();
            await BackUpAsync(toFile: round % 2 == turnOfFiles);
            await _clients.SendRequestsAsync();
            Func<Task>[] acts = [RestoreAsync, PutBackAsync, ReshardAsync, ChangeBuildAsync];
            foreach (Func<Task> act in random.Shuffled(acts))
            {
                await MaybeReleaseAsync();
                await act();
            }

            await AuditAsync();
        }

        Assert.True(_violations is [], string.Join('\n', _violations));
    }

    /// <summary>A pause makes the backup hold unfinished work, however slow the machine is.</summary>
    private async Task MaybePauseAsync()
    {
        if (random.Pick<string?>(["--timers", "--all", Provider.Cards, Provider.Transfers, null]) is { } queue)
        {
            log($"pause {queue}");
            await site.OutboxAsync("pause", queue);
        }
    }

    /// <summary>Otherwise the next act meets the work that waits after the last one.</summary>
    private async Task MaybeReleaseAsync()
    {
        if (random.OneIn(3))
        {
            return;
        }

        log("release");
        await site.ReleaseAsync();
        await UntilSomeAreChargedAsync();
    }

    private async Task BackUpAsync(bool toFile)
    {
        Promises promises = Promises;
        _backups.Add((await site.BackUpAsync(toFile), promises));
        log($"took {_backups[^1].Backup}");
    }

    private int PickBackup() => random.OneIn(4) ? random.Next(_backups.Count) : _backups.Count - 1;

    private async Task RestoreAsync()
    {
        int kept = PickBackup() + 1;
        _backups.RemoveRange(kept, _backups.Count - kept);
        (Backup backup, Promises promises) = _backups[^1];
        log($"restore {backup}");
        await site.RestoreAsync(backup);
        await _clients.GoBackAsync(backup, promises, provider.ChargesFrom(backup.Cluster));
    }

    private async Task PutBackAsync()
    {
        Backup backup = _backups[PickBackup()].Backup;
        log($"put back from {backup}");

        // The number of exported lines depends on timing, and must not shift the later draws.
        var putBack = new PutBack(site, backup, new Random(random.Next()), log);
        await putBack.RepeatWorkAsync();
        await putBack.TryErasedAsync(_clients.Erased.Select(Clients.NameOf));
    }

    private Task ReshardAsync()
    {
        bool merges = random.OneIn(3);
        log(merges ? "merge" : "split");
        return site.ReshardAsync(merges);
    }

    private Task ChangeBuildAsync()
    {
        int node = random.Next(site.Nodes) + 1;
        log($"change the build of node {node}");
        return site.ChangeBuildAsync(node);
    }

    /// <summary>Waits until the provider has a random share of the promised charges that it has never seen.</summary>
    private Task UntilSomeAreChargedAsync()
    {
        int mayStay = (int)(Uncharged().Count() * random.NextDouble() / 2);
        return Eventually.HoldsAsync(() => Task.FromResult(Uncharged().Count() <= mayStay), () => $"Not charged: {string.Join(", ", Uncharged())}");

        IEnumerable<string> Uncharged() =>
            Promises.AllCharges.Except(provider.Attempts.Select(each => each.Charge), StringComparer.Ordinal);
    }

    private async Task AuditAsync()
    {
        log("audit");
        await site.Entities.Get<Office>(Office.Main).AskAsync(new SetClosed(true));
        log(await _inspector.ReadReportsAsync());
        await new Settlement(site, _clients, _inspector).RunAsync();
        await JudgeAsync();
        await site.Entities.Get<Office>(Office.Main).AskAsync(new SetClosed(false));
    }

    private async Task JudgeAsync()
    {
        var evidence = new Evidence
        {
            Attempts = provider.Attempts,
            ExpectedCharges = [.. Promises.AllCharges],
            BookedCharges = await _inspector.ReadBookedChargesAsync(),
            ExpectedCoins = Promises.Coins,
            FoundCoins = await _inspector.ReadCoinsAsync(),
            ErasedTexts = [.. _clients.Erased.Select(customer => (customer, Clients.NameOf(customer)))],
            FoundTexts = await _inspector.ReadTextsAsync(_clients.Erased),
        };
        log($"{evidence.Attempts.Count} attempts under {evidence.Attempts.Distinct().Count()} keys");
        string[] found = [.. Judge.FindViolations(evidence), .. await _inspector.ReadUnsettledSubscriptionsAsync()];
        string[] violations = [.. found.Except(_violations, StringComparer.Ordinal)];
        Array.ForEach(violations, violation => log($"VIOLATION: {violation}"));
        _violations.AddRange(violations);
    }
}
