using ActorPhysics.Entities;
using ActorPhysics.Entities.Processes;
using ActorPhysics.Testing;

namespace ActorPhysics.Akka.Testing.Tests;

/// <summary>The service only declares its tenants, and has no filter of its own.</summary>
public sealed class TenantTests(TenantTests.Clinic clinic) : IClassFixture<TenantTests.Clinic>
{
    private readonly string _own = $"acme:{Guid.NewGuid()}";
    private readonly string _foreign = $"globex:{Guid.NewGuid()}";

    private EntityClient Entities => clinic.Service.Entities;

    [Theory]
    [InlineData("acme")]
    [InlineData("globex:")]
    [InlineData("")]
    [InlineData(null)]
    public async Task No_call_or_read_reaches_the_entity_of_another_tenant(string? tenant)
    {
        await AsAsync("globex", () => Entities.Get<Patient>(_foreign).AskAsync(new Note("secret"), "key"));
        using IDisposable values = RequestValues.Set("tenant", tenant);
        EntityRef patient = Entities.Get<Patient>(_foreign);
        EntityStates<PatientState> states = Entities.States<PatientState>();

        await Assert.ThrowsAsync<RefusedException>(() => patient.AskAsync(new Note("mine")));
        await Assert.ThrowsAsync<RefusedException>(() => patient.AskAsync(new ReadNote()));
        await Assert.ThrowsAsync<EntityException>(() => patient.AskAsync(new Note("secret"), "key"));
        await Assert.ThrowsAsync<RefusedException>(
            () => Entities.TransactAsync(each => each.Get<Patient>(_foreign).AskAsync(new ReadNote())));
        await Assert.ThrowsAsync<RefusedException>(() => states.GetAsync(_foreign));
        await Assert.ThrowsAsync<RefusedException>(async () => await states.WatchAsync(_foreign).FirstAsync());
        await Assert.ThrowsAsync<RefusedException>(
            async () => await patient.FollowProgressAsync<string>().FirstAsync());
        await Assert.ThrowsAsync<RefusedException>(
            async () => await Entities.Events<Note>("patient").HistoryAsync(_foreign).FirstAsync());
        Assert.Equal("secret", await NoteOfAsync(_foreign));
    }

    [Fact]
    public async Task A_list_has_only_the_callers_entities_and_is_refused_without_a_tenant()
    {
        await AsAsync("acme", () => Entities.Get<Patient>(_own).AskAsync(new Note(_own)));
        await AsAsync("globex", () => Entities.Get<Patient>(_foreign).AskAsync(new Note(_own)));
        EntityQuery<PatientState> query = Entities.States<PatientState>().Where(patient => patient.Note == _own);

        await Assert.ThrowsAsync<RefusedException>(() => Entities.States<PatientState>().ListAsync());
        using IDisposable values = RequestValues.Set("tenant", "acme");
        Assert.Equal(1, await query.CountAsync());
        Assert.All((await Entities.States<PatientState>().ListAsync()).Items.Keys,
            id => Assert.StartsWith("acme:", id, StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("send")]
    [InlineData("ask")]
    [InlineData("ask all")]
    [InlineData("child")]
    public async Task A_handler_reaches_only_its_own_tenant(string way)
    {
        using IDisposable values = RequestValues.Set("tenant", "acme");

        await Entities.Get<Referral>(_own).AskAsync(new Refer(way, $"{_own}-2"));
        RefusedException refusal =
            await Assert.ThrowsAsync<RefusedException>(
                () => Entities.Get<Referral>($"{_own}-3").AskAsync(new Refer(way, _foreign)));

        Assert.Contains("RequestValues.Set(\"tenant\", \"globex\")", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_send_that_names_the_other_tenant_arrives()
    {
        await AsAsync("acme", () => Entities.Get<Referral>(_own).AskAsync(new Refer("on purpose", _foreign)));

        await Eventually.HoldsAsync(async () => await NoteOfAsync(_foreign) == "referred");
    }

    [Fact]
    public async Task Work_without_a_tenant_reaches_all_tenants_but_goes_no_further_from_there()
    {
        await Entities.Get<Registry>("all").AskAsync(new Broadcast(_own, _foreign));

        await Eventually.HoldsAsync(
            async () => (await Entities.WithoutReadFilters().ReadFailuresAsync("registry")).Items.Count > 0);
        Assert.Null(await NoteOfAsync(_foreign));
    }

    [Fact]
    public async Task A_shared_entity_serves_each_tenant_and_passes_nothing_between_them()
    {
        using IDisposable values = RequestValues.Set("tenant", "acme");

        Assert.Null(await Entities.States<RegistryState>().GetAsync("all"));
        await Assert.ThrowsAsync<RefusedException>(
            () => Entities.Get<Registry>("all").AskAsync(new Broadcast(_foreign, _foreign)));
    }

    private static async Task AsAsync(string tenant, Func<Task> work)
    {
        using IDisposable values = RequestValues.Set("tenant", tenant);
        await work();
    }

    private async Task<string?> NoteOfAsync(string id) =>
        (await Entities.WithoutReadFilters().States<PatientState>().GetAsync(id))?.Note;

    public sealed class Clinic : IAsyncLifetime
    {
        internal WebService Service { get; private set; } = null!;

        public async Task InitializeAsync() => Service = await WebService.StartAsync(
            physics =>
                physics.AddEntity<Patient>("patient").AddEntity<Referral>("referral").AddEntity<Registry>("registry"),
            services: services => services.UseTenantValue("tenant"));

        public async Task DisposeAsync() => await Service.DisposeAsync();
    }

    public sealed record Note(string Text);

    public sealed record ReadNote : IRequest<string>;

    public sealed record Refer(string Way, string To);

    public sealed record Broadcast(string Via, string To);

    public sealed class PatientState
    {
        [Indexed]
        public string Note { get; set; } = "";
    }

    public sealed class Patient : Entity<PatientState>
    {
        public void Handle(Note note)
        {
            State.Note = note.Text;
            this.Record(note);
        }

        public string Handle(ReadNote _) => State.Note;
    }

    public sealed class ReferralState : ProcessState
    {
        public string To { get; set; } = "";
    }

    public sealed class Referral : Process<ReferralState>
    {
        public void Handle(Refer refer)
        {
            using IDisposable? other = refer.Way == "on purpose" ? RequestValues.Set("tenant", "globex") : null;
            State.To = refer.To;
            switch (refer.Way)
            {
                case "ask":
                    this.Ask<Patient>(refer.To, new ReadNote(), TimeSpan.FromMinutes(1));
                    break;
                case "ask all":
                    this.AskAll<Patient, ReadNote>([(refer.To, new ReadNote())], TimeSpan.FromMinutes(1));
                    break;
                case "child":
                    MoveTo(Delegate);
                    break;
                default:
                    Send<Patient>(refer.To, new Note("referred"));
                    break;
            }
        }

        public void Handle(Answer<ReadNote, string> _)
        {
        }

        public void Handle(Answers<ReadNote, string> _)
        {
        }

        private Step Delegate() => Run<Referral>(State.To, new ReadNote(), then: Done);

        private Step Done(Answer<ReadNote, string> _) => End();

        private Step Start(ReadNote _) => EndWith("");
    }

    public sealed class RegistryState;

    [SharedByTenants]
    public sealed class Registry : Entity<RegistryState>
    {
        public void Handle(Broadcast broadcast) => Send<Referral>(broadcast.Via, new Refer("send", broadcast.To));
    }
}
