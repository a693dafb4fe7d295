using ActorPhysics.Entities.Queries;
using ActorPhysics.Entities.Types;
using Google.Protobuf;

namespace ActorPhysics.Entities.Jobs;

/// <summary>
/// An entity that sends a message to every entity that a query selects, once each and at a set rate. Register it with <c>AddEntity</c>, and send it
/// a <see cref="StartJob{TMessage}"/>. See docs/guide/entities-jobs.md.
/// </summary>
/// <typeparam name="TState">The state of the receivers.</typeparam>
/// <typeparam name="TMessage">What each of them gets.</typeparam>
public abstract class BulkJob<TState, TMessage> : Entity<JobState>
    where TState : class
    where TMessage : notnull
{
    private const int MaxBatch = 500;
    private const int MaxMessageBytes = 64 * 1024;
    private const int BytesPerBatch = 512 * 1024;
    private const string PauseTimer = "pause";

    private EntityClient Client => Context.Entities ?? throw new InvalidOperationException("A job reads other entities, so it needs a node.");

    public Task HandleAsync(StartJob<TMessage> start)
    {
        ArgumentNullException.ThrowIfNull(start);
        if (Exists)
        {
            throw new RefusedException($"The job '{Id}' has been started before. Give each run an id of its own.");
        }

        if (start is not { PerSecond: >= 1, Message: not null })
        {
            throw new RefusedException("A job needs a message, and a rate of at least 1 per second.");
        }

        State.StartedAt = Now;
        return SendBatchAsync(start, after: "", Context.Source.HasIds ? CreateStart() : null);
    }

    public void Handle(StopJob _)
    {
        if (!Exists)
        {
            throw new RefusedException($"There is no job '{Id}'.");
        }

        if (State.Status == JobStatus.Running)
        {
            CancelTimer(PauseTimer);
            End(JobStatus.Stopped);
        }
    }

    /// <summary>Returns the query for the receivers. It is called for each batch, so take its values from the message.</summary>
    protected abstract EntityQuery<TState> Receivers(EntityClient entities, TMessage message);

    private protected async Task HandleAsync(ContinueJob<TMessage> next)
    {
        if (!Exists || State.Status != JobStatus.Running)
        {
            return;
        }

        // A clock that was set back must not stretch the pause.
        TimeSpan rest = Now < next.BeganAt ? next.Pause : next.BeganAt + next.Pause - Now;
        if (next.After is null)
        {
            End(JobStatus.Done);
        }
        else if (rest > TimeSpan.Zero)
        {
            SetTimer(PauseTimer, rest, next with { Pause = TimeSpan.Zero });
        }
        else
        {
            await SendBatchAsync(next.Job, next.After, next.Start).ConfigureAwait(true);
        }
    }

    private protected Task HandleAsync(HeldJob<TMessage> held) =>
        Exists && State.Status == JobStatus.Running ? SendBatchAsync(held.Job, held.After, held.Start ?? CreateStart()) : Task.CompletedTask;

    private protected async Task HandleAsync(PassedOver<TMessage> passed)
    {
        IdWalk<TState> walk = Receivers(Client, passed.Message).WalkById();
        if (!Exists || !await walk.Gate.AllowsAsync(walk.Type.KeyOf(passed.Id), CancellationToken.None).ConfigureAwait(true))
        {
            return;
        }

        if (await new UnsettledEntities(Client.Caller, walk.Type).AwaitsPutBackAsync(passed.Id).ConfigureAwait(true))
        {
            throw new RefusedException($"The job has passed over {walk.Type.Name}/{passed.Id}, which a restore has erased. "
                + "Put that back and requeue this, and it gets the message if the query selects it.");
        }

        if (await walk.SelectsAsync(passed.Id).ConfigureAwait(true))
        {
            SendTo(walk.Type, passed.Id, passed.Message, CauseOf(passed.Start));
        }
    }

    private string CreateStart() => StoredCause.Write(Context.Source.Id ?? StoredCause.Create(Context), Context.Type.KeyOf(Id));

    /// <summary>After a restore a receiver may fall into another batch, so its message derives from the start.</summary>
    private ByteString CauseOf(string? start) => start is null ? ByteString.Empty : StoredCause.Read(start, Context.Type.KeyOf(Id));

    private void SendTo(EntityType type, string id, TMessage message, ByteString cause)
    {
        Context.Send(type.Class, id, message);
        Context.Outcome.Sends[^1].Cause = cause;
        Context.Outcome.Sends[^1].NeedsEntity = true;
        State.Sent++;
    }

    private async Task SendBatchAsync(StartJob<TMessage> job, string after, string? start)
    {
        IdWalk<TState> walk = Receivers(Client, job.Message).WalkById();
        int bytes = Context.Encode(walk.Type, job.Message).CalculateSize();
        if (bytes > MaxMessageBytes)
        {
            throw new EntityException(EntityFailure.TooLarge, $"A job's message can have {MaxMessageBytes} bytes, and this one has {bytes}.");
        }

        int limit = Math.Min(Math.Min(job.PerSecond, MaxBatch), BytesPerBatch / (bytes + Names.MaxBytes));
        IdBatch batch = await walk.ReadAsync(after, limit).ConfigureAwait(true);
        if (walk.Gate.HasHidden && Context.Cause is not { Values.Count: > 0 })
        {
            throw new InvalidOperationException(
                "A read filter hides entities from this job, which has no request values. Query entities.WithoutReadFilters() in Receivers.");
        }

        HashSet<string> selected = [.. batch.Ids];
        if (Context.Source.WasRewound)
        {
            batch = await new UnsettledEntities(Client.Caller, walk.Type).AddToAsync(batch, after, limit).ConfigureAwait(true);
        }

        ByteString cause = CauseOf(start);
        foreach (string id in batch.Ids)
        {
            if (selected.Contains(id))
            {
                SendTo(walk.Type, id, job.Message, cause);
            }
            else
            {
                Context.Send(GetType(), Id, new PassedOver<TMessage>(job.Message, id, start));

                // Its message has the same id each time, so the receiver ignores a second one.
                Context.Outcome.Sends[^1].IsIdempotent = true;
            }
        }

        State.Examined += batch.Examined;

        // An entity's messages take their turns in order. So this one comes when the batch has left, and no backlog grows behind slow receivers.
        double seconds = Math.Max((double)batch.Ids.Count / job.PerSecond, (double)batch.Examined / walk.StatesPerSecond);
        Context.Send(GetType(), Id, new ContinueJob<TMessage>(job, batch.Last, Now, TimeSpan.FromSeconds(seconds), start));
    }

    private void End(JobStatus status)
    {
        State.Status = status;
        State.EndedAt = Now;
    }
}
